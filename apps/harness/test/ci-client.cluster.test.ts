import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../src/cluster/executables.js";

it("passes the script that CI runs on macOS and Windows", () => {
  const home = mkdtempSync(join(tmpdir(), "flotilla-ci-client-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const { status, stdout, stderr } = spawnSync(
    "bash",
    [join(REPOSITORY, "scripts/check-client.sh")],
    {
      cwd: home,
      env: { HOME: home, PATH: `${join(REPOSITORY, "bin")}:${process.env["PATH"]}` },
      encoding: "utf8",
    },
  );
  expect(status, stdout + stderr).toBe(0);
});
