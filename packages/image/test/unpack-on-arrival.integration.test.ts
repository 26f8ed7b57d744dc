import { randomBytes } from "node:crypto";
import { existsSync, lstatSync, statfsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import type { Descriptor, ImageStore, ProgressEvent } from "../src/index.js";
import { CHUNK_BYTES } from "../src/system/files.js";
import { describeTree, mount } from "./support/host.js";
import {
  directory,
  type Entry,
  file,
  hardlink,
  MemorySource,
  symlink,
  tar,
} from "./support/images.js";
import {
  expectConsistent,
  expectFailure,
  filesOf,
  NO_FILES,
  useScratch,
} from "./support/stores.js";

const scratch = useScratch();
const WAIT = { timeout: 60_000 };
const filler = randomBytes(2_200_000);

/** An uncompressed layer that is large enough to be unpacked early. `entries` precede its bulk. */
function large(...entries: Entry[]) {
  const bytes = tar([...entries, file("filler", filler)]);
  return { tar: bytes, blob: Buffer.from(bytes) };
}

/** Serves these blobs up to `length`, and the rest after the returned function is called. */
function holdBack(source: MemorySource, held: Descriptor[], length = 1_100_000) {
  let resume!: () => void;
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  source.serve = async function* (rest, { digest }) {
    yield rest.subarray(0, length);
    if (held.some((blob) => blob.digest === digest)) await resumed;
    yield rest.subarray(length);
  };
  return resume;
}

/** Lists the unfinished snapshots that have this file. */
function inProgress(store: ImageStore, name: string) {
  const paths = filesOf(store).temporary.map((one) => join(store.directory, "tmp", one, name));
  return paths.filter((path) => existsSync(path));
}

async function untilUnpacking(store: ImageStore, ...names: string[]) {
  for (const name of names) await expect.poll(() => inProgress(store, name), WAIT).toHaveLength(1);
}

async function snapshotsOf(store: ImageStore, digest: string) {
  return (await store.unpack(digest)).layers.map((root) => {
    const { mode, uid } = lstatSync(root);
    // A whiteout has the time of its creation.
    const entries = Object.entries(describeTree(root)).map(([path, entry]) => [
      path,
      entry.mode === "20000" ? "whiteout" : entry,
    ]);
    return { mode, uid, entries };
  });
}

/** Returns what unpacking the stored blobs one after another gives. */
async function inOrder(source: MemorySource, digest: string) {
  await using store = await scratch.open();
  source.serve = undefined;
  await store.pull(source, digest, { unpack: false });
  return await snapshotsOf(store, digest);
}

describe.runIf(canMount)("a large layer", { timeout: 180_000 }, () => {
  it("is unpacked during its download and that of its base, and appears after both", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    const { digest, layers } = source.image("app", [
      large(
        directory(".", { mode: 0o711, uid: 7 }),
        ...["etc", "old", "usr", "usr/lib"].map((path) => directory(path, { uid: 3 })),
        ...["etc/gone", "etc/kept", "old/hidden", "base"].map((path) => file(path, path)),
        symlink("lib", "usr/lib"),
      ),
      large(
        ...[directory("etc"), file("etc/.wh.gone"), file("etc/.wh.absent")],
        ...[directory("old"), file("old/.wh..wh..opq"), file("independent")],
      ),
      large(file("dependent"), file("lib/added"), hardlink("link", "etc/kept"), file("usr/.wh.no")),
    ]);
    const resume = holdBack(source, layers.slice(0, 1));
    const events: ProgressEvent[] = [];
    const pull = store.pull(source, "app", { onProgress: (event) => events.push(event) });
    await untilUnpacking(store, "base", "independent", "dependent");
    await expect.poll(() => filesOf(store).blobs, WAIT).toHaveLength(2);
    expect(filesOf(store).snapshots).toEqual([]);
    const birthOf = (path: string) => lstatSync(path, { bigint: true }).birthtimeNs;
    const names = ["base", "independent", "dependent"];
    const early = names.map((name) => birthOf(inProgress(store, name)[0]!));
    resume();
    await pull;

    const roots = (await store.unpack(digest)).layers;
    expect(names.map((name, i) => birthOf(join(roots[i]!, name)))).toEqual(early);
    const snapshots = await snapshotsOf(store, digest);
    expect(snapshots).toEqual(await inOrder(source, digest));
    expect(snapshots.map(({ mode, uid }) => [mode, uid])).toEqual(Array(3).fill([0o40711, 7]));
    expect(
      snapshots.slice(1).map(({ entries }) => entries.map(([path]) => path).join(" ")),
    ).toEqual([
      "etc etc/gone filler independent old old/hidden",
      "dependent etc etc/kept filler link usr usr/lib usr/lib/added",
    ]);
    const statuses = events.filter((e) => e.digest === layers[0]!.digest).map((e) => e.status);
    expect(statuses.join(" ")).toMatch(/^waiting (downloading )+(unpacking )+done$/);
    await expectConsistent(store);
  });

  it("leaves nothing if its blob has the wrong digest, even with the right diff ID", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    // A download writes whole chunks, so all of this blob is on disk before its stream ends.
    const padded = (name: string) => Buffer.concat([large(file(name)).tar], 5 * CHUNK_BYTES);
    const { layers } = source.image("app", [{ tar: padded("served"), blob: padded("listed") }]);
    source.content.set(layers[0]!.digest, padded("served"));
    const resume = holdBack(source, layers, 5 * CHUNK_BYTES);
    const failed = expectFailure(store.pull(source, "app"), "digest-mismatch", /its content has/);
    await untilUnpacking(store, "served");
    const root = dirname(inProgress(store, "served")[0]!);
    await expect.poll(() => lstatSync(root).mode, WAIT).toBe(0o40755);
    const other = new MemorySource();
    other.image("other", [tar([file("other")])]);
    await store.remove((await store.pull(other, "other")).digest);
    expect(filesOf(store).snapshots).toEqual([]);
    resume();
    await failed;
    expect(filesOf(store)).toEqual(NO_FILES);
  });

  it("leaves no snapshot of itself or of the layer above if its diff ID is wrong", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    const wrong = { ...large(file("base")), tar: tar([]) };
    const { layers } = source.image("app", [wrong, large(directory("."), file("top"))]);
    const resume = holdBack(source, layers.slice(0, 1));
    const failed = expectFailure(
      store.pull(source, "app"),
      "digest-mismatch",
      /uncompressed layer/,
    );
    await untilUnpacking(store, "base", "top");
    resume();
    await failed;
    expect(filesOf(store)).toMatchObject({ snapshots: [], temporary: [] });
    expect(await store.list()).toEqual([]);
  });

  it("is unpacked again if it was read from a damaged partial download", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    const { digest, layers } = source.image("app", [large(file("right"))]);
    const partial = join(store.directory, "ingest", layers[0]!.digest.replace(":", "-"));
    writeFileSync(partial, large(file("wrong")).blob.subarray(0, 10_000));
    const resume = holdBack(source, layers);
    const pull = store.pull(source, "app");
    await untilUnpacking(store, "wrong");
    resume();
    await pull;
    expect(await snapshotsOf(store, digest)).toEqual(await inOrder(source, digest));
    await expectConsistent(store);
  });

  it("stops with a cancelled pull, which leaves only what a later pull verifies", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    const { layers } = source.image("app", [large(file("base")), large(file("top"), file("a/b"))]);
    holdBack(source, layers.slice(0, 1));
    const controller = new AbortController();
    const pull = store.pull(source, "app", { signal: controller.signal });
    await untilUnpacking(store, "base", "top");
    controller.abort(new Error("stop"));
    await expect(pull).rejects.toThrow("stop");
    expect(filesOf(store)).toMatchObject({ snapshots: [], temporary: [] });
    expect(filesOf(store).ingest).toContain(layers[0]!.digest.replace(":", "-"));
  });

  it("is shared by pulls, which finish if the first is cancelled while all threads wait", async () => {
    await using store = await scratch.open();
    const source = new MemorySource();
    const base = large(file("base"));
    const names = ["a", "b", "c"];
    const images = names.map((name) => source.image(name, [base, large(file(name))]));
    const resume = holdBack(source, source.image("first", [base]).layers);
    const controller = new AbortController();
    const first = store.pull(source, "first", { signal: controller.signal });
    await untilUnpacking(store, "base");
    const others = names.map((name) => store.pull(source, name));
    await expect.poll(() => filesOf(store).blobs, WAIT).toHaveLength(3);
    const unpacking = () => names.flatMap((name) => inProgress(store, name));
    await expect.poll(unpacking, WAIT).toHaveLength(2);
    expect(inProgress(store, "base")).toHaveLength(1);

    // The layers above the base now take all three slots.
    controller.abort(new Error("stop"));
    await expect(first).rejects.toThrow("stop");
    await untilUnpacking(store, ...names);
    resume();
    await Promise.all(others);
    expect(filesOf(store).snapshots).toHaveLength(4);
    const { digest } = images[2]!;
    expect(await snapshotsOf(store, digest)).toEqual(await inOrder(source, digest));
    await expectConsistent(store);
  });

  it.runIf(canMount)("gives the space back if it fills the disk during its download", async () => {
    await using disk = await mount("tmpfs", "size=3500k", scratch.path());
    const options = { directory: `${disk.path}/store`, limits: { minFreeBytes: 0 } };
    await using store = await scratch.open(options);
    const free = statfsSync(disk.path).bavail;
    const source = new MemorySource();
    const resume = holdBack(source, source.image("app", [large(file("base"))]).layers);
    const failed = expectFailure(store.pull(source, "app"), "no-space");
    await untilUnpacking(store, "base");
    resume();
    await failed;
    expect(filesOf(store)).toEqual(NO_FILES);
    expect(statfsSync(disk.path).bavail).toBe(free);
  });
});
