import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { startImageState } from "../../../../test/support/image-state.js";
import { hasLoopDisks, mountLoopDisk } from "../../../../test/support/loop-disk.js";
import { RESERVE_BYTES } from "../../volumes/index.js";
import { readyIds } from "../records.js";
import { CheckpointDisk } from "./checkpoint-disk.js";
import { Sessions } from "./sessions.js";

const canRun = hasLoopDisks && spawnSync("getfattr", ["--version"]).status === 0;
if (!canRun) console.warn("skipped: needs root, loop devices and attr");

const [A, B, C, D] = ["a", "b", "c", "d"].map((letter) => letter.repeat(16));
const { signal } = new AbortController();
const LARGE_BYTES = 16 << 20;
const FILES = `mkdir db; for f in same content mode owner attribute gone db/table; do echo $f >$f; done
head -c ${LARGE_BYTES} /dev/urandom >db/large; ln same second-name; ln -s same soft`;
/** Each file keeps its size and its time of modification. */
const CHANGES = `touch -r content .time; echo CONTENT >content; touch -r .time content; rm .time gone
chmod 600 mode; chown 70:71 owner; setfattr -n user.a -v 1 attribute; chmod 700 db`;
const UNCHANGED = ["db/large", "db/table", "same", "second-name"];

const sh = (cwd: string, script: string): string[] =>
  execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" }).split("\n").filter(Boolean).sort();

/** Describes the content and the metadata of a tree. */
const manifest = (tree: string): string[] =>
  sh(
    tree,
    `find . -type d -printf '%p %m %U:%G\\n' -o -printf '%p %y %m %U:%G %s %T@ %l\\n'
    find . -type f -exec md5sum {} +; getfattr -Rhd . | paste -sd' ' | tr '#' '\\n' | sed 's/ *$//'`,
  );

/** Lists the files that have the same inode in two trees. */
function sharedFiles(one: string, other: string): string[] {
  const [own, others] = [one, other].map((tree) => sh(tree, "find . -type f -printf '%P %i\\n'"));
  return own.filter((line) => others.includes(line)).map((line) => line.split(" ")[0]);
}

/** A copy trusts no time of change that is more recent than this wait. */
async function untilSettled(): Promise<void> {
  const settledAt = Date.now() + 2_100;
  await waitFor("the files' times to be old", () => Date.now() > settledAt);
}

/** A machine with a path on an ext4 disk, which already has the checkpoint A. The test acts as the leader. */
async function start() {
  const { view, models, put } = await startImageState("m1");
  const { root, losePower } = mountLoopDisk(400);
  const live = join(root, "notes");
  mkdirSync(live);
  sh(live, FILES);
  const part = { name: live, path: live, machine: "m1", method: "copy", pause: "freeze" };
  const local = { disk: { pool: { directory: join(root, "node/volumes/.pool") } } };
  const disk = new CheckpointDisk(local, join(root, "node"), () => readyIds(view));

  const none = { units: [], [Symbol.dispose]() {} };
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  const sessions = new Sessions({
    view,
    models,
    disk,
    machineId: "m1",
    log: pino({ level: "silent" }),
    closing: closing.signal,
    layerOf: () => "/nonexistent",
    freeze: async () => ({ thaw: async () => 0 }),
    writerStops: {
      running: () => [],
      spawned: async () => {},
      published: async () => {},
      stop: async () => none,
      block: () => none,
    },
  });

  const recordOf = (state: string, more = {}) => ({
    ...{ project: "shop", projectCreatedAt: 0, deployment: "", term: 0, at: 0, pausedMs: 0 },
    ...{ state, revision: 1, parts: [part], ...more },
  });
  /** Stores a state of the record, and sends requests for it. */
  async function ask(id: string, record, operations: string) {
    await put("checkpoint", id, record);
    for (const operation of operations.split(" "))
      await sessions.run(operation, id, record, signal);
  }
  const CAPTURE = "prepare precopy stop freeze snapshot copy";
  const treeOf = (id: string): string => {
    const directory = join(root, "node/checkpoints", id);
    return join(directory, sh(directory, "ls -d .path-*")[0]);
  };
  /** Takes a checkpoint, and returns the manifest that it must keep. */
  async function take(id: string) {
    await ask(id, recordOf("taking"), CAPTURE);
    await put("checkpoint", id, recordOf("ready"));
    return manifest(live);
  }
  const stagedFrom = (from: string) => ({
    from,
    targets: [{ source: { ...part, sizeBytes: LARGE_BYTES }, name: live, inPlace: part }],
  });

  await untilSettled();
  const ofA = await take(A);
  return {
    ...{ root, live, part, disk, losePower, ask, recordOf, treeOf, take, ofA },
    stage: (id: string, from: string) =>
      ask(id, recordOf("taking", { staged: stagedFrom(from) }), `${CAPTURE} stage`),
    install: (id: string, from: string) =>
      ask(id, recordOf("ready", { staged: { ...stagedFrom(from), committed: true } }), "settle"),
    remove: (id: string) => ask(id, recordOf("discarded"), "settle"),
  };
}

describe.runIf(canRun)("checkpoints that share files", () => {
  it("share only unchanged ones, which no restore, write or deletion changes", async () => {
    const { live, treeOf, take, ofA, stage, install, remove, losePower } = await start();
    sh(live, CHANGES);
    const ofB = await take(B);
    losePower();
    expect(sharedFiles(treeOf(A), treeOf(B))).toEqual(UNCHANGED);
    expect([manifest(treeOf(A)), manifest(treeOf(B))]).toEqual([ofA, ofB]);

    await stage(C, A);
    losePower();
    await install(C, A);
    expect(manifest(live)).toEqual(ofA);
    sh(
      live,
      "for f in same db/*; do echo damage >>$f; done; chmod -R 777 .; chown -R 5 .; sync -f .",
    );
    losePower();
    expect([A, B, C].map((id) => manifest(treeOf(id)))).toEqual([ofA, ofB, ofB]);

    await remove(A);
    losePower();
    await stage(D, B);
    await install(D, B);
    expect([manifest(treeOf(B)), manifest(live)]).toEqual([ofB, ofB]);
  });

  it("take nothing from an attempt that was not committed, or from files that are gone", async () => {
    const { live, part, disk, ask, recordOf, treeOf, take, ofA, losePower } = await start();
    sh(live, "echo new >late");
    await untilSettled();

    // A power loss can keep the listing and the sizes of an attempt, but not its content.
    await ask(B, recordOf("taking"), "check");
    {
      await using copy = await disk.parts.openCopy(B, part, signal);
      await copy.catchUp();
      await copy.copyLast();
      await copy.finish();
    }
    sh(treeOf(B), "truncate -s 0 late; truncate -s 4 late; sync -f .");
    // It can also interrupt the deletion of a checkpoint that a lagging machine still takes for ready.
    sh(treeOf(A), "rm db/table");
    const ofC = await take(C);
    losePower();
    expect(manifest(treeOf(C))).toEqual(ofC);
    expect(sharedFiles(treeOf(A), treeOf(C))).toContain("db/large");
    expect(manifest(treeOf(A))).toEqual(ofA.filter((line) => !line.includes("db/table")));
  });

  it("need room only for the changes and for a restore", async () => {
    const { root, live, ask, recordOf } = await start();
    const { bavail, bsize } = statfsSync(root);
    sh(root, `fallocate -l ${bavail * bsize - RESERVE_BYTES - 1.5 * LARGE_BYTES} filler`);
    await ask(B, recordOf("taking"), "check");
    sh(live, "touch db/large");
    await expect(ask(B, recordOf("taking"), "check")).rejects.toThrow("MiB are free");
  });
});
