import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";
import { startRenamer } from "../../../../test/support/renamer.js";
import { copyWhole } from "./whole-copy.js";

const { signal } = new AbortController();
const MANIFEST = "stat -c '%n %a %h %y' photo*; stat -c %a .; md5sum photo*";

function start() {
  const root = mkdtempSync(`${tmpdir()}/flotilla-whole-copy-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (text) => execFileSync("sh", ["-ec", text], { cwd: root, encoding: "utf8" });
  const onChanged = vi.fn();
  return {
    root,
    sh,
    onChanged,
    copy: (target) => copyWhole(`${root}/data`, `${root}/${target}`, signal, onChanged),
  };
}

it("copies all other files of a folder in which a program renames one", async () => {
  const { root, sh, copy, onChanged } = start();
  sh("mkdir -m 750 data; cd data; seq 300 | split -l 1 - photo; ln photoaa photo-link");
  await startRenamer(`${root}/data`);

  // A copy can fall between two renames.
  for (let target = 0; onChanged.mock.calls.length === 0; target++) {
    await copy(target);
    expect(sh(`cd ${target}; ${MANIFEST}`)).toBe(sh(`cd data; ${MANIFEST}`));
  }
});

it("fails if the folder itself is gone", async () => {
  await expect(start().copy("copy")).rejects.toThrow("No such file or directory");
});
