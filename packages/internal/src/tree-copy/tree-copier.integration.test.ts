import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";
import { TreeCopier } from "./tree-copier.js";

/** Returns the files of a copy whose scans run as `script`, in the tree. That calls `scan "$@"`. */
async function copyWithScan(script: string) {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/flotilla-tree-copier-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (text) => execFileSync("sh", ["-ec", text], { cwd: root, encoding: "utf8" }).trim();
  sh("mkdir -p bin copy tree/album tree/x.skip; touch tree/album/photo tree/x.skip/file");
  const find = sh("command -v find");
  const wrapper = `#!/bin/sh\ncd ${root}/tree\nscan() { ${find} "$@"; }\n${script}\n`;
  writeFileSync(`${root}/bin/find`, wrapper, { mode: 0o755 });
  vi.stubEnv("PATH", `${root}/bin:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());

  const copier = new TreeCopier(`${root}/tree`, `${root}/copy`, ["*.skip"]);
  await copier.copyLast();
  await copier.finish();
  return sh(`cd copy; ${find} . -type f`);
}

it.for(["renamed", "new/album"])(
  "finds a directory that a scan missed on its way to %s",
  async (to) => {
    const evade = `mv album ..; scan "$@"; mkdir new; mv ../album ${to}`;
    const files = await copyWithScan(`if [ -d album ]; then ${evade}; else scan "$@"; fi`);
    expect(files).toBe(`./${to}/photo`);
  },
);

it("fails if a directory evades every scan", async () => {
  const copying = copyWithScan('mv album* ../away; scan "$@"; mv ../away album$$');
  await expect(copying).rejects.toThrow("keeps moving album");
});

it("tolerates temporary directories that come and go at every scan", async () => {
  const files = await copyWithScan('scan "$@"; rm -rf tmp*; mkdir tmp$$; touch tmp$$/part');
  expect(files).toBe("./album/photo");
});
