import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it, onTestFinished } from "vitest";
import { canSave, startBackupMachine } from "../../../../test/support/backup-machine.js";
import { mapFile } from "../../../../test/support/mapped-file.js";

const NEEDED = ["/usr/sbin/mkfs.xfs", "/usr/bin/mergerfs", "/dev/fuse", "/dev/loop-control"];
const canRun = canSave && NEEDED.every(existsSync);
if (!canRun) console.warn("skipped: needs xfsprogs, mergerfs, FUSE and loop devices");

const FUNCTIONS = `
xfs() { mkdir -p $1; image=$(mktemp -p .); truncate -s 320M $image; mkfs.xfs -q $image; mount -o loop $image $1; }
memory() { mkdir -p $1; mount -t tmpfs test $1; }
pool() { mkdir -p $1; mergerfs -o minfreespace=1M,category.create=mfs,cache.attr=600,$2 "$PWD/a:$PWD/b" $1; }`;
const DISKS = "xfs a; xfs b";
const MANIFEST = `{ find . ! -type d -printf '%p %y %m %s\\n' -o -print
find . -type f -exec md5sum {} +; getfattr -Rhd -m '^(user|trusted)' -e hex . | awk '/^# file/ { file = $0 } /=/ { print file, $0 }'; } | sort`;
const LARGE_ATTRIBUTE = `-n trusted.large -v ${"x".repeat(9_000)}`;
const AFTER_THAW = ["flush", "freeze", "thaw", "upload", "confirm"];

async function settle(): Promise<void> {
  const settledAt = Date.now() + 2_100;
  await waitFor("the files' times to be old", () => Date.now() > settledAt);
}

/** Starts a machine after a script has mounted its disks. */
async function start(mounts: string) {
  const machine = await startBackupMachine();
  const { root, sh, hooks, save, restic } = machine;
  onTestFinished(() => {
    const points = sh("findmnt -rno TARGET").split("\n");
    const own = points.filter((point) => point.startsWith(`${root}/`));
    spawnSync("umount", ["--lazy", ...own.reverse()]);
  });
  sh(`${FUNCTIONS}\n${mounts}`);
  const localMiB = () => Number.parseInt(sh("du -sk node/backups/scratch"), 10) >> 10;

  /** Backs up, and returns the MiB that were copied before the freeze and during it. */
  async function backUp(lastWrite = async () => {}) {
    const copied = { before: 0, frozen: 0 };
    hooks.freeze = async () => {
      await lastWrite();
      copied.before = localMiB();
    };
    hooks.thaw = () => {
      copied.frozen = localMiB() - copied.before;
    };
    return { ...(await save()).data, copied };
  }

  /** Compares a restore with the files. It goes to XFS, which takes large attributes. */
  async function expectRestored({ snapshot, error, incomplete, problem }) {
    expect(error ?? incomplete ?? problem).toBeUndefined();
    sh(`${FUNCTIONS}\n[ -d restored ] || xfs restored; rm -rf restored/data`);
    const args = ["restore", "--target", `${root}/restored`, snapshot];
    await restic.run(args, { signal: new AbortController().signal });
    expect(sh(`cd restored/data; ${MANIFEST}`)).toBe(sh(`cd data; ${MANIFEST}`));
  }
  return { ...machine, backUp, expectRestored };
}

describe.runIf(canRun)("a frozen library", { timeout: 600_000 }, () => {
  it.for([
    ["XFS", "xfs data", 0],
    ["mergerfs", `${DISKS}; pool data use_ino,cache.files=partial`, 0],
    ["mergerfs without use_ino", `${DISKS}; pool data cache.files=auto-full`, 0],
    ["a nested XFS", "xfs data/inner", 0],
    ["a nested mergerfs", `${DISKS}; pool data/inner use_ino,cache.files=partial`, 0],
    ["a disk below a tmpfs", "memory data; xfs data/inner", 4],
    ["a nested tmpfs", "memory data/inner", 2],
    ["a nested mergerfs of tmpfs", "xfs a; memory b; pool data/inner cache.files=partial", 2],
    [
      "a nested mergerfs with path-hash",
      `${DISKS}; pool data/inner use_ino,inodecalc=path-hash`,
      2,
    ],
  ] as const)("has all writes to mapped files on %s", async ([, mounts, untrackedMiB]) => {
    const { sh, steps, pathOf, backUp, expectRestored } = await start(mounts);
    sh(`cd data; mkdir -p inner; head -c 4M /dev/urandom >photo; cd inner; head -c 2M /dev/urandom >film
      head -c 8192 /dev/zero | tee always between during >linked; ln linked link`);
    const writeBriefly = async (name: string) => {
      await using mapping = mapFile(pathOf(`data/inner/${name}`));
      await mapping.write();
    };
    await using always = mapFile(pathOf("data/inner/always"));
    await always.write();
    await settle();
    await backUp();

    await always.write();
    await writeBriefly("between");
    await settle();
    const second = await backUp(async () => {
      await always.write();
      await writeBriefly("during");
      sh("echo new 1<>data/inner/link");
    });
    expect(second.copied).toEqual({ before: 0, frozen: untrackedMiB });
    expect(steps).toEqual(AFTER_THAW);
    await expectRestored(second);
  });

  it.for(["cache.files=partial", "cache.writeback=true"])(
    "has the writes that bypass a mergerfs with %s",
    async (option) => {
      const { sh, pathOf, backUp, expectRestored } = await start(
        `${DISKS}; pool data use_ino,${option}`,
      );
      sh("head -c 8192 /dev/zero | tee a/mapped >b/written");
      await using mapping = mapFile(pathOf("a/mapped"));
      await mapping.write();
      await settle();
      await backUp();
      await mapping.write();
      await expectRestored(await backUp(async () => void sh("echo new 1<>b/written")));
    },
  );

  it("has all folders of a mergerfs, whose inode numbers have 64 bits", async () => {
    const { sh, backUp, expectRestored } = await start(`${DISKS}; pool data use_ino`);
    sh("cd data; for album in $(seq 20); do mkdir $album; echo $album >$album/photo; done");
    await expectRestored(await backUp());
  });

  it("has a folder that is mounted twice, and follows mounts that come and go", async () => {
    const { sh, backUp, expectRestored } = await start("xfs disk; mkdir data/album data/again");
    sh("echo 1 >data/album/photo; echo 2 >disk/photo; mount --bind data/album data/again");
    await settle();
    for (const change of ["", "mount --bind disk data/again", "umount data/again data/again"]) {
      sh(change);
      await expectRestored(await backUp());
    }
  });

  it("is saved although it is mounted inside itself", async () => {
    const { backUp, sh, restore } = await start("mkdir data/loop; mount --bind data data/loop");
    sh("echo 1 >data/photo");
    expect(sh(`cat ${await restore(await backUp())}/loop/photo`)).toBe("1\n");
  });

  it("is uploaded from mergerfs by its times if the writer stops", async () => {
    const { sh, save, hooks, expectRestored } = await start(`${DISKS}; pool data use_ino`);
    sh("echo old >data/file; ln data/file data/link");
    hooks.stop = () => sh("ls -l data; echo new 1<>data/link");
    await expectRestored((await save("stop")).data);
  });

  it.for([
    ["a file", "xfs data", "file"],
    ["a large file", "xfs data", "large"],
    ["a folder", "xfs data", "."],
    ["a file on tmpfs", "memory data", "file"],
  ])("has an attribute of %s that the data directory refuses", async ([, mounts, path]) => {
    const { sh, backUp, expectRestored } = await start(`${mounts}; ${smallAttributes()}`);
    sh(`cd data; echo 1 >file; head -c 9M /dev/zero >large; setfattr ${LARGE_ATTRIBUTE} ${path}`);
    await expectRestored(await backUp());
  });

  it("is partial if such an attribute appears just before the freeze, until the next backup", async () => {
    const { sh, backUp, expectRestored } = await start(`xfs data; ${smallAttributes()}`);
    sh("echo 1 >data/file");
    const { problem } = await backUp(async () => void sh(`setfattr ${LARGE_ATTRIBUTE} data/file`));
    expect(problem).toContain('cannot store the extended attribute "trusted.large" of "file"');
    await expectRestored(await backUp());
  });
});

/** Returns a script that puts the local copies on ext4, whatever /tmp is on. */
function smallAttributes(): string {
  return `truncate -s 4G ext4; mkfs.ext4 -q ext4; cp -a node kept; mount -o loop ext4 node; cp -aT kept node`;
}
