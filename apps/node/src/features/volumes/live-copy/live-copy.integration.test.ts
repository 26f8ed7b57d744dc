import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { tracksWrites } from "@flotilla/internal/tree-copy";
import { waitFor } from "@flotilla/test-support";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { mapFile } from "../../../../test/support/mapped-file.js";
import { LiveCopy } from "./live-copy.js";

const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "flotilla-live-copy-")));
afterAll(() => execFileSync("rm", ["-rf", root]));
const { signal } = new AbortController();
const empty = (): string => fs.mkdtempSync(join(root, "d-"));
const sh = (cwd: string, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd, encoding: "latin1" });

const canCopy =
  canMount &&
  (await tracksWrites(root)) &&
  spawnSync("sh", ["-c", "setfattr -n user.a -v 1 ."], { cwd: root }).status === 0;
if (!canCopy) console.warn("skipped: needs root, attr, and ext4, XFS or btrfs in /tmp");

const SEEDS = process.env["SEED"] ? [Number(process.env["SEED"])] : [1, 2, 3, 4];
const LARGE = 9 << 20;
/** user::rwx, user:70:r--, group::r-x, mask::r-x, other::r-x */
const ACL =
  "0x0200000001000700ffffffff020004004600000004000500ffffffff10000500ffffffff20000500ffffffff";
/** The directories have files with equal names, sizes and times, so only their inodes tell them apart. */
const TREE = `for d in a b c a/deep; do mkdir $d; for f in 0 1 2 3 4 5; do echo $d$f | md5sum >$d/$f; done; done
touch -d @1000000000 a/? b/? c/?; ln a/0 b/hard; ln -s /etc a/soft; mkfifo c/fifo; mknod c/null c 1 3
: >"$(printf 'odd\\377\\nname')"; mkdir "$(printf 'a/\\376')" -- -dash; truncate -s 64M sparse
head -c ${LARGE} /dev/urandom >large; head -c 8192 /dev/zero | tee mapped >mapped-once; ln large c/large
chown 70:100000 a/1 large; chmod 4750 a/1 large; setfattr -n user.a -v 1 a/1 large b .
setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 a/1 large
setfattr -n system.posix_acl_default -v ${ACL} a .; chown 70:71 .; chmod 2710 .`;

/** Describes all that a copy keeps. Directories have their times in microseconds. */
function manifest(directory: string): string[] {
  const script = `find . -type d -printf '%p %y %m %U:%G %.17T@\\n' -o -printf '%p %y %m %U:%G %n %s %T@ %l\\n'
find . -type f -size -32M -exec md5sum {} +; cksum sparse
find . -size +32M -printf '%k\\n' | awk '{ print "sparse", $1 < 8192 }'
getfattr -Rhd -m - -e hex . | awk '/^# file/ { file = $0 } /=/ { print file, $0 }'`;
  return sh(directory, script).split("\n").sort();
}

const mappings = [];
afterAll(() => Promise.all(mappings.map((mapping) => mapping[Symbol.asyncDispose]())));

/** Maps a file. Each call of the result writes to the mapping. */
function writerOf(path: string): () => Promise<unknown> {
  const mapping = mapFile(path);
  mappings.push(mapping);
  return mapping.write;
}

/** Returns a function that makes one random change to a tree. */
function changesOf(tree: string, seed: number, writeMapped: () => Promise<unknown>) {
  let state = seed;
  const below = (limit: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  const pick = <T>(all: T[]): T => all[below(all.length)];
  const directory = () => join(tree, pick(["a", "b", "c", "d", "a/deep", "b/deep"]));
  // Most files are left alone, so that a needless trust in an earlier copy shows.
  const file = () => join(directory(), pick(["0", "1", "new", "hard"]));
  const overwrite = (path: string, at: number) => {
    const { atime, mtime } = fs.statSync(path);
    const descriptor = fs.openSync(path, "r+");
    fs.writeSync(descriptor, `${below(1e9)}`, at);
    fs.closeSync(descriptor);
    fs.utimesSync(path, atime, mtime);
  };
  const swap = (one: string, other: string) => {
    if (!fs.existsSync(other)) return;
    fs.renameSync(one, join(tree, "aside"));
    fs.renameSync(other, one);
    fs.renameSync(join(tree, "aside"), other);
  };
  const changes = [
    () => fs.writeFileSync(file(), `${below(1e9)}`),
    () => overwrite(file(), 0),
    () => overwrite(join(tree, "large"), below(LARGE)),
    () => overwrite(join(tree, "sparse"), below(64) << 20),
    () => fs.truncateSync(join(tree, "large"), LARGE - below(4096)),
    () => fs.renameSync(file(), file()),
    () => fs.renameSync(directory(), directory()),
    () => swap(join(tree, "b"), join(tree, "c")),
    () => fs.linkSync(file(), file()),
    () => fs.unlinkSync(file()),
    () => fs.mkdirSync(directory()),
    () => fs.chmodSync(pick([file, directory])(), 0o700 + below(64)),
    writeMapped,
  ];
  return async () => {
    try {
      await pick(changes)();
    } catch (error) {
      if (!["ENOENT", "EEXIST", "ENOTEMPTY", "EINVAL"].includes(error.code)) throw error;
    }
  };
}

describe.runIf(canCopy)("a live copy", { timeout: 120_000 }, () => {
  const trees = new Map();

  beforeAll(async () => {
    for (const name of [...SEEDS, "links", "skeleton"]) {
      const tree = empty();
      sh(tree, TREE);
      const writeOnce = writerOf(join(tree, "mapped-once"));
      await writeOnce();
      trees.set(name, { tree, writeOnce });
    }
    // The copy trusts no time that is more recent.
    const settledAt = Date.now() + 2_100;
    await waitFor("the files' times to be old", () => Date.now() > settledAt);
  }, 60_000);

  it.each(SEEDS)("equals a full copy at the pause, with seed %i", async (seed) => {
    const { tree, writeOnce } = trees.get(seed);
    const change = changesOf(tree, seed, writerOf(join(tree, "mapped")));
    const [target, full] = [empty(), empty()];
    await using copy = new LiveCopy(tree, target, [], signal);
    await copy.catchUp();
    for (let round = 0; round < 3; round++) {
      let isCopying = true;
      const pass = copy.catchUp().finally(() => {
        isCopying = false;
      });
      for (let count = 0; count < 10 || (isCopying && count < 2_000); count++) {
        await change();
        await turn();
      }
      await pass;
    }
    await writeOnce();
    sh(
      tree,
      "setfattr -x user.a large; setfattr -x user.a .; setfattr -x system.posix_acl_default .",
    );
    await copy.copyLast();
    execFileSync("cp", ["--archive", "-T", tree, full]);
    // The writers continue before the copy is finished.
    for (let count = 0; count < 30; count++) await change();
    await copy.finish();
    expect(manifest(target)).toEqual(manifest(full));
  });

  it("never follows a link that stands in for a directory meanwhile", async () => {
    const { tree } = trees.get("links");
    const outside = empty();
    sh(
      outside,
      `cp -a ${tree}/b/. .; for f in ?; do echo secret | md5sum >$f; done; touch -d @1000000000 ?`,
    );
    const swap = 'rename "b", "aside"; rename "link", "b"; rename "b", "link"; rename "aside", "b"';
    fs.symlinkSync(outside, join(tree, "link"));
    const swapper = spawn(
      "perl",
      ["-e", `$SIG{TERM} = sub { $end = 1 }; $| = 1; print 1; until ($end) { ${swap} }`],
      { cwd: tree },
    );
    onTestFinished(() => void swapper.kill("SIGKILL"));
    await once(swapper.stdout, "data");
    const target = empty();
    await using copy = new LiveCopy(tree, target, [], signal);
    for (let round = 0; round < 5; round++) await copy.catchUp();
    swapper.kill();
    await once(swapper, "exit");
    await copy.copyLast();
    await copy.finish();
    expect(manifest(target)).toEqual(manifest(tree));
  });

  it("has every lasting file although a program that is not paused renames and deletes others", async () => {
    const tree = empty();
    sh(tree, "echo photo >lasting");
    const receive = `$| = 1; print 1; for my $n (1 .. 60_000) {
      mkdir "d$n"; for (".$n.part", "d$n/file") { open F, ">", $_; print F "photo\\n"; close F }
      select undef, undef, undef, 0.002; rename ".$n.part", "lasting"; unlink "d$n/file"; rmdir "d$n" }`;
    const receiver = spawn("perl", ["-e", receive], { cwd: tree });
    onTestFinished(() => void receiver.kill("SIGKILL"));
    await once(receiver.stdout, "data");
    for (let round = 0; round < 3; round++) {
      const target = empty();
      await using copy = new LiveCopy(tree, target, [], signal);
      await copy.catchUp();
      await copy.copyLast();
      await copy.finish();
      expect(sh(target, "cat lasting")).toBe("photo\n");
    }
  });

  it("takes over a skeleton's files, except those that were too recent to trust", async () => {
    const { tree } = trees.get("skeleton");
    const skeleton = empty();
    async function copyAgain(beforePause = "") {
      const target = empty();
      await using copy = new LiveCopy(tree, target, [], signal, { skeleton });
      await copy.catchUp();
      sh(tree, beforePause);
      await copy.copyLast();
      await copy.finish();
      const withContent = sh(target, "grep -l '[a-f0-9]' b/? c/? | xargs");
      const metadata = (path) => manifest(path).filter((line) => /^[.#]/.test(line));
      expect(metadata(target)).toEqual(metadata(tree));
      await copy.keep(true);
      return withContent;
    }
    await copyAgain("echo 1 >b/1");
    expect(await copyAgain("echo 2 >c/2; rm c/3")).toBe("b/1 c/2\n");
  });

  it("leaves out excluded paths, whatever their names", async () => {
    const [tree, target] = [empty(), empty()];
    sh(tree, "mkdir 'a*' ab; touch 'a*/file' ab/file");
    await using copy = new LiveCopy(tree, target, [join(tree, "a*")], signal);
    await copy.copyLast();
    await copy.finish();
    expect(sh(target, "find . | sort")).toBe(".\n./ab\n./ab/file\n");
  });

  it("rejects once it is aborted", async () => {
    const abort = new AbortController();
    await using copy = new LiveCopy(trees.get("links").tree, empty(), [], abort.signal);
    const pass = copy.catchUp();
    abort.abort(new Error("cancelled"));
    await expect(pass).rejects.toThrow("cancelled");
  });
});
