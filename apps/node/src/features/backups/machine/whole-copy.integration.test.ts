import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";
import { copyWhole } from "./whole-copy.js";

const { signal } = new AbortController();
/** Keeps renaming a file, for at most two minutes. */
const RENAMER = `alarm 120; open F, ">0.part"; close F; syswrite STDOUT, "ready";
  for ($n = 0; rename "$n.part", ($n + 1) . ".part"; $n++) { select undef, undef, undef, 0.001 }`;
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
  const renamer = spawn("perl", ["-e", RENAMER], { cwd: `${root}/data` });
  const exited = once(renamer, "exit");
  onTestFinished(async () => {
    renamer.kill();
    await exited;
  });
  await once(renamer.stdout, "data");

  // A copy can fall between two renames.
  for (let target = 0; onChanged.mock.calls.length === 0; target++) {
    await copy(target);
    expect(sh(`cd ${target}; ${MANIFEST}`)).toBe(sh(`cd data; ${MANIFEST}`));
  }
});

it("fails if the folder itself is gone", async () => {
  await expect(start().copy("copy")).rejects.toThrow("No such file or directory");
});
