import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, test, vi } from "vitest";
import { digestOf } from "../src/oci/digest.js";
import { CHUNK_BYTES } from "../src/system/files.js";
import { SLOTS } from "../src/worker/protocol.js";
import { useBuilder } from "./build/support.js";
import { collect, file, MemorySource, stream, tar } from "./support/images.js";
import { expectConsistent, useScratch } from "./support/stores.js";

/** Fills every slot three times with different bytes. It compresses fast, so the worker must wait. */
const content = Buffer.concat(
  Array.from({ length: 3 * SLOTS }, (_, index) => Buffer.alloc(CHUNK_BYTES + 100, `${index},`)),
);
const idle = new Int32Array(new SharedArrayBuffer(4));

/** Stalls this thread around an operation on shared memory, as the kernel may at any time. */
function pauseAt(name: "notify" | "store", when: "before" | "after") {
  const original = Atomics[name] as (...args: unknown[]) => never;
  vi.spyOn(Atomics, name).mockImplementation((...args: unknown[]) => {
    if (when === "before") Atomics.wait(idle, 0, 0, 20);
    const result = original(...args);
    if (when === "after") Atomics.wait(idle, 0, 0, 20);
    return result;
  });
}

/** Wakes the worker before each change, so that it finds nothing new whatever the timing. */
function wakeEarly() {
  const original = Atomics.store as (...args: unknown[]) => never;
  vi.spyOn(Atomics, "store").mockImplementation((control: unknown, ...rest: unknown[]) => {
    const array = control as Int32Array;
    for (const index of array.keys()) Atomics.notify(array, index);
    Atomics.wait(idle, 0, 0, 10);
    return original(control, ...rest);
  });
}

describe.skipIf(!canMount).each([
  ["a pause before each wake-up", () => pauseAt("notify", "before")],
  ["a pause after each store", () => pauseAt("store", "after")],
  ["spurious wake-ups", wakeEarly],
])("a worker's input with %s", (_, disturb) => {
  const { open } = useScratch();
  const { directoryOf, build, store } = useBuilder();

  test("COPY copies a file exactly", async () => {
    const context = directoryOf();
    writeFileSync(join(context, "blob"), content);
    disturb();
    const { image } = await build("FROM scratch\nCOPY blob /blob", { context });
    const copied = await store().readFile(await store().unpack(image.digest), "/blob");
    expect(digestOf(copied!)).toBe(digestOf(content));
  });

  test("a pull and a load accept an intact layer", async () => {
    const source = new MemorySource();
    const layer = tar([file("blob", content)]);
    const { digest } = source.image("app", [{ tar: layer, blob: gzipSync(layer, { level: 0 }) }]);
    const [first, second] = [await open(), await open()];
    disturb();
    await first.pull(source, "app", { tag: "app" });
    await second.load(stream(gzipSync(await collect(first.save(["app"])), { level: 0 })));
    expect((await second.list()).map((image) => image.digest)).toEqual([digest]);
    await expectConsistent(second);
  });

  test("an aborted job leaves nothing for the next job on its thread", async () => {
    const target = await open();
    const abort = new AbortController();
    async function* aborting() {
      yield Buffer.alloc(SLOTS * CHUNK_BYTES + 1);
      abort.abort(new Error("stop"));
      yield Buffer.alloc(SLOTS * CHUNK_BYTES);
    }
    disturb();
    await expect(target.createLayer(aborting(), { signal: abort.signal })).rejects.toThrow("stop");
    expect((await target.createLayer(stream(content))).diffId).toBe(digestOf(content));
  });
});

describe.skipIf(!canMount)("the layer cache", () => {
  const { directoryOf, build, read, store } = useBuilder();

  test("does not reuse a layer under a retired cache key, which may be corrupt", async () => {
    // Stores that release 0a7e35ad wrote have this COPY under this key.
    const key = "sha256:29de791150c0ac5f33fcfdcff418922baf627a16694072beb9344e696afb0480";
    await store().cacheLayer(key, await store().createLayer(stream(tar([file("a", "wrong")]))));
    const context = directoryOf({ a: "right" });
    const { image } = await build("FROM scratch\nCOPY a /a", { context });
    expect(await read(image, "/a")).toBe("right");
  });
});
