import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { redirectInstalledCommands } from "./installed-commands.js";

const COMMAND = "#!/bin/sh\nexec program\n";

it("redirects the archive's commands, but not a link to another installation", () => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-commands-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const folder of ["bin", "lib/flotilla", "data/update/a"]) {
    mkdirSync(join(root, folder), { recursive: true });
  }
  for (const file of ["bin/flotillad", "lib/flotilla/node", "newer"]) {
    writeFileSync(join(root, file), COMMAND);
  }
  symlinkSync(join(root, "newer"), join(root, "bin/flotilla"));
  symlinkSync(root, join(root, "data/update/a/tree"));

  redirectInstalledCommands(join(root, "data"));

  expect(readFileSync(join(root, "bin/flotillad"), "utf8")).toContain("update/current/tree");
  expect(readFileSync(join(root, "bin/flotilla"), "utf8")).toBe(COMMAND);
});
