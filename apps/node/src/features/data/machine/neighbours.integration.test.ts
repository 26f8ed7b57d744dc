// Another program uses the folder while its files are replaced.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, realpathSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it, onTestFinished } from "vitest";
import { CheckpointDisk } from "./checkpoint-disk.js";

const { signal } = new AbortController();
const KEPT = "library.before-restore-undo";
const STAGED = "library.flotilla-rollback-undo";

/** Takes a checkpoint of a library, changes that, and brings a rollback of `name` up to its commit. */
async function stageRollback({ name = "library", hasOwnDisk = false, before = ":" } = {}) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-neighbours-")));
  onTestFinished(() => {
    if (hasOwnDisk) spawnSync("umount", ["--lazy", join(root, "node")]);
    rmSync(root, { recursive: true });
  });
  const sh = (script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" }).trim();
  sh("mkdir -p library/album node/checkpoints; echo saved | tee library/index library/album/a");
  if (hasOwnDisk) sh("mount -t tmpfs none node; mkdir node/checkpoints");

  const disk = new CheckpointDisk({}, join(root, "node"), () => []);
  const path = join(root, name);
  const part = { name: path, path, machine: "m1", method: "copy", pause: "stop" };
  const target = { source: part, name: path, inPlace: part };
  await disk.parts.copy("first", part, signal);
  sh(`echo later | tee library/index library/album/b; ln -s index library/link; ${before}`);
  await disk.parts.copy("undo", part, signal, [target]);
  await disk.targets.stage("undo", "first", target, signal);

  return {
    root,
    sh,
    /** Installs the files, and returns the relative paths that keep others. */
    async install() {
      const kept = await disk.targets.install("undo", target, signal, undefined, part);
      return kept.map((one) => one.slice(root.length + 1));
    },
    /** Lists the lines of all files below a path. */
    lines: (below: string) => sh(`cd ${below}; grep -r . | LC_ALL=C sort`).split("\n"),
    /** Opens a file for appending, and returns the means to write a last line. */
    hold(file: string) {
      const descriptor = openSync(join(root, file), "a");
      return (line: string) => {
        writeSync(descriptor, `${line}\n`);
        closeSync(descriptor);
      };
    },
  };
}

const DISKS = [{ hasOwnDisk: false }, ...(canMount ? [{ hasOwnDisk: true }] : [])];

describe.for(DISKS)("a rollback, with checkpoints on their own disk: $hasOwnDisk", (disks) => {
  it("leaves no second copy of files that the checkpoint has", async () => {
    const { sh, install, lines } = await stageRollback(disks);
    expect(await install()).toEqual([]);
    expect(sh("ls -A")).toBe("library\nnode");
    expect(lines("library")).toEqual(["album/a:saved", "index:saved"]);
  });

  it("keeps the files that were added, renamed or replaced after the capture", async () => {
    const { sh, install, lines } = await stageRollback(disks);
    sh(`cd library; echo added >album/c; mv album/b album/renamed
      echo LATER >draft; touch -r index draft; mv draft index`);
    expect([await install(), await install()]).toEqual([[KEPT], [KEPT]]);
    expect(lines(KEPT)).toEqual(["album/c:added", "album/renamed:later", "index:LATER"]);
    expect(lines("library")).toEqual(["album/a:saved", "index:saved"]);
  });

  it("keeps a file that is open for writing", async () => {
    const { install, lines, hold } = await stageRollback(disks);
    const write = hold("library/album/b");
    expect(await install()).toEqual([KEPT]);
    write("late");
    expect(lines(KEPT)).toEqual(["album/b:late", "album/b:later"]);
  });
});

it("does not take the files that an earlier restore has kept for spare", async () => {
  const before = "echo kept >library/album/c.before-restore-1";
  const { install, lines } = await stageRollback({ before });
  expect(await install()).toEqual([KEPT]);
  expect(lines(KEPT)).toEqual(["album/c.before-restore-1:kept"]);
});

it("keeps both files if a name is taken again after a crash", async () => {
  const { sh, install, lines } = await stageRollback();
  sh(`echo first >library/new; mkdir ${KEPT}; mv library/new ${KEPT}; echo second >library/new`);
  await install();
  expect(lines(KEPT)).toEqual(["new.~1~:second", "new:first"]);
});

it("keeps the files that take the names of restored ones in the emptied folder", async () => {
  const { sh, install, lines } = await stageRollback();
  sh(`mkdir ${KEPT}; mv library/* ${KEPT}; mv ${STAGED} ${STAGED}.moving
    mkdir library/album; echo host | tee library/index library/album/a library/album/new`);
  expect(await install()).toEqual([KEPT]);
  expect(lines("library")).toEqual(["album/a:saved", "album/new:host", "index:saved"]);
  expect(lines(KEPT)).toEqual(["album/a.~1~:host", "index.~1~:host"]);
});

it("loses no line of a program that never stops appending", async () => {
  const { root, sh, install } = await stageRollback();
  const script = `n=0; until [ -e stop ] || [ $n = 200000 ]; do n=$((n + 1))
    for file in index album/a; do echo "$file-$n" >>library/$file && echo "$file-$n"; done
  done >ledger`;
  const program = spawn("sh", ["-c", script], { cwd: root, stdio: "ignore" });
  const ended = once(program, "exit");
  const first = install().finally(() => sh("touch stop"));
  // On a core of its own, the program can win every race for a name. The installation is then repeated.
  const kept = await first.catch(async (error) => {
    expect(error.message).toContain("another program keeps creating");
    await ended;
    return await install();
  });
  await ended;
  sh(`grep -rh - library node/checkpoints/undo ${kept.join(" ")} | sort -u >found`);
  expect(sh("test -s ledger; sort ledger | comm -23 - found")).toBe("");
});

describe("the rollback of a single file", () => {
  const single = { name: "library/index" };
  const kept = "library/index.before-restore-undo";

  it("keeps a copy only if the file has changed since the capture", async () => {
    expect(await (await stageRollback(single)).install()).toEqual([]);
    const { sh, install } = await stageRollback(single);
    sh("echo edited >library/index");
    expect(await install()).toEqual([kept]);
    expect(sh(`cat library/index ${kept}`)).toBe("saved\nedited");
  });

  it("keeps an edit from between a crash and the repetition", async () => {
    const { sh, install } = await stageRollback(single);
    sh(`cp -a library/index ${kept}; echo edited >library/index`);
    expect(await install()).toEqual([`${kept}.~1~`]);
    expect(sh(`cat library/index ${kept}.~1~`)).toBe("saved\nedited");
  });

  it("renames a file that is open for writing", async () => {
    const { sh, install, hold } = await stageRollback(single);
    const write = hold("library/index");
    expect(await install()).toEqual([kept]);
    write("late");
    expect(sh(`cat library/index ${kept}`)).toBe("saved\nlater\nlate");
  });
});
