import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { run } from "../run.js";
import { temporaryDirectory } from "../support.js";

it("the demo runs processes and says what is missing if containers cannot run", async () => {
  const PATH = temporaryDirectory();
  const perl = execFileSync("sh", ["-c", "command -v perl"], { encoding: "utf8" }).trim();
  symlinkSync(perl, join(PATH, "perl"));
  const demo = JSON.stringify(pathToFileURL(join(REPOSITORY, "apps/harness/dist/demo.js")));
  const program = `import(${demo}).then(({ demo }) => demo(["--once", "--fresh"])).then(process.exit)`;
  const { code, stdout, stderr } = await run(process.execPath, ["-e", program], {
    env: { PATH },
    timeoutMs: 150_000,
  });
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/Containers cannot run here.*apt-get install busybox-static/s);
  expect(stdout).toMatch(/web@1\.service moved from n\d to n\d and answers again: [\d.]+ s/);
});
