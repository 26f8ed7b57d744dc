import { randomBytes } from "node:crypto";
import { statSync, writeFileSync } from "node:fs";
import { canMount } from "@flotilla/test-support/abilities";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { ImageError, type ImageStore, type ProgressEvent } from "../src/index.js";
import { MediaType } from "../src/oci/media-types.js";
import { hostPlatform } from "../src/oci/platform.js";
import { readBlob } from "../src/transfer/read-blob.js";
import { file, MemorySource, stream, tar } from "./support/images.js";
import {
  expectConsistent,
  expectFailure,
  filesOf,
  NO_FILES,
  useScratch,
} from "./support/stores.js";

const scratch = useScratch();
const blobsOnly = { unpack: false };
const layer = (size = 100) => tar([file("data", randomBytes(size))]);
const foreign = { os: "linux", architecture: "s390x" };
let store: ImageStore;
let source: MemorySource;

beforeAll(async () => {
  store = await scratch.open();
});
beforeEach(async () => {
  source = new MemorySource();
  await store.prune({ all: true });
  expect(filesOf(store)).toEqual(NO_FILES);
});

/** Serves the first `length` bytes, then waits until `resume` is called. */
function pauseAfter(length: number) {
  let resume!: () => void;
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  source.serve = async function* (rest) {
    yield rest.subarray(0, length);
    await resumed;
    yield rest.subarray(length);
  };
  return resume;
}

function partialPath(digest: string) {
  return `${store.directory}/ingest/${digest.replace(":", "-")}`;
}

describe("pull", () => {
  it.runIf(canMount)(
    "stores, unpacks and tags an image, with progress for each layer",
    async () => {
      const { digest, layers } = source.image("v1", [layer(), tar([file("hello", "world")])]);
      const events: ProgressEvent[] = [];
      const onProgress = (event: ProgressEvent) => events.push(event);
      const image = await store.pull(source, "v1", { tag: "app:v1", onProgress });
      expect(image).toMatchObject({ digest, tags: ["app:v1"] });
      const root = await store.unpack("app:v1");
      expect(Buffer.from((await store.readFile(root, "/hello"))!).toString()).toBe("world");
      const statuses = () => [
        ...new Set(events.filter((e) => e.digest === layers[1]!.digest).map((e) => e.status)),
      ];
      expect(statuses()).toEqual(["waiting", "downloading", "unpacking", "done"]);

      events.length = 0;
      await store.pull(new MemorySource(), digest, { onProgress });
      expect(statuses()).toEqual(["waiting", "exists"]);
    },
  );

  it("resolves without fetching layers or storing anything", async () => {
    const extra = { config: { Cmd: ["sh"], Entrypoint: null, Labels: null } };
    source.image("v1", [layer()], hostPlatform(), extra);
    expect((await store.resolve(source, "v1")).config.config).toEqual({ Cmd: ["sh"] });
    expect(source.opened).toEqual([]);
    expect(filesOf(store)).toEqual(NO_FILES);
  });

  it("selects from nested indexes, skips attestations and serves the result to a peer", async () => {
    const unknown = { os: "unknown", architecture: "unknown" };
    const own = source.image("own", [layer()]);
    const others = [source.image("a", [], unknown), source.image("b", [layer()], foreign)];
    const inner = source.index("inner", [...others.map((i) => i.descriptor), own.descriptor]);
    const outer = source.index("v1", [inner]);
    const image = await store.pull(source, "v1", blobsOnly);
    expect(image).toMatchObject({ digest: own.digest, indexDigests: [outer.digest, inner.digest] });
    expect(filesOf(store).snapshots).toEqual([]);

    await store.pin("unit", [outer.digest]);
    await store.prune({ all: true });
    const peer = await scratch.open();
    expect((await peer.pull(store.source, outer.digest, blobsOnly)).digest).toBe(own.digest);
    expect((await peer.get(outer.digest))?.digest).toBe(own.digest);
    await store.unpin("unit");
  });

  it("prefers the newest variant that the machine can run", async () => {
    const arm = (variant: string) => ({ os: "linux", architecture: "arm", variant });
    const images = ["v5", "v8", "v6"].map((variant) => source.image(variant, [], arm(variant)));
    source.index(
      "v1",
      images.map((image) => image.descriptor),
    );
    const image = await store.resolve(source, "v1", { platform: arm("v7") });
    expect(image.config.variant).toBe("v6");
  });

  it("downloads each layer once for concurrent pulls, several at a time", async () => {
    const shared = layer();
    source.image("v1", [shared, shared, layer(), layer(), layer()]);
    const resume = pauseAfter(10);
    const pulls = [1, 2, 3].map(() => store.pull(source, "v1", blobsOnly));
    await expect.poll(() => source.opened.length).toBeGreaterThanOrEqual(2);
    expect(source.opened.length).toBeLessThanOrEqual(3);
    resume();
    await Promise.all(pulls);
    expect(source.opened).toHaveLength(4);
  });

  it("resumes a broken stream, also from a source that ignores the offset", async () => {
    const { layers } = source.image("v1", [layer(3_000)]);
    source.serve = async function* (rest) {
      yield rest.subarray(0, 1_000);
      throw new Error("connection reset");
    };
    const open = source.openBlob.bind(source);
    source.openBlob = async (blob, options) => {
      if (options.offset < 2_000) return open(blob, options);
      return { offset: 0, body: stream(source.content.get(blob.digest)!, 700) };
    };
    await store.pull(source, "v1", blobsOnly);
    expect(source.opened.map(({ offset }) => offset)).toEqual([0, 1_000]);
    expect(filesOf(store).blobs).toContain(layers[0]!.digest);
    await expectConsistent(store);
  });

  it("lets a second pull continue where an aborted one stopped", async () => {
    const { layers } = source.image("v1", [layer(1_500_000)]);
    const resume = pauseAfter(1_200_000);
    const controller = new AbortController();
    const first = store.pull(source, "v1", { ...blobsOnly, signal: controller.signal });
    await expect.poll(() => statSync(partialPath(layers[0]!.digest)).size).toBe(2 ** 20);
    const second = store.pull(source, "v1", blobsOnly);
    await store.prune({ all: true });
    controller.abort(new Error("stop"));
    await expect(first).rejects.toThrow("stop");
    resume();
    await second;
    expect(source.opened[1]!.offset).toBeGreaterThanOrEqual(2 ** 20);
    await expectConsistent(store);
  });

  it("reopens a stream that is silent for a minute", async () => {
    const { layers } = source.image("v1", [layer(3_000)]);
    source.serve = async function* (rest) {
      yield rest.subarray(0, 2_000);
      await new Promise(() => {});
    };
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const chunks = readBlob(source, layers[0]!, 0, new AbortController().signal);
    await chunks.next();
    const second = chunks.next();
    await vi.advanceTimersByTimeAsync(60_000);
    expect((await second).value).toHaveLength(layers[0]!.size - 2_000);
  });

  it("does not take a slow reader for a silent stream", async () => {
    const { layers } = source.image("v1", [layer(3_000)]);
    source.serve = (rest) => stream(rest, 2_000);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const chunks = readBlob(source, layers[0]!, 0, new AbortController().signal);
    await chunks.next();
    await vi.advanceTimersByTimeAsync(120_000);
    expect((await chunks.next()).value).toHaveLength(layers[0]!.size - 2_000);
    expect(source.opened).toHaveLength(1);
  });

  it("starts again if the partial download is damaged", async () => {
    const { layers } = source.image("v1", [layer(3_000)]);
    writeFileSync(partialPath(layers[0]!.digest), Buffer.alloc(500));
    await store.pull(source, "v1", blobsOnly);
    expect(source.opened.map(({ offset }) => offset)).toEqual([500, 0]);
  });

  it("is aborted when the store closes", async () => {
    const closing = await scratch.open();
    source.image("v1", [layer()]);
    pauseAfter(10);
    const failed = expectFailure(closing.pull(source, "v1"), "closed");
    await expect.poll(() => source.opened).toHaveLength(1);
    await closing.close();
    await failed;
    await expectFailure(closing.list(), "closed");
  });
});

describe("bad input", () => {
  async function expectRefused(code: string, message: RegExp, reference = "v1") {
    await expectFailure(store.pull(source, reference, { ...blobsOnly, tag: "app" }), code, message);
    expect(await store.list()).toEqual([]);
    expect(filesOf(store)).toEqual(NO_FILES);
  }

  it("refuses a layer with the wrong digest", async () => {
    const { layers } = source.image("v1", [layer()]);
    source.content.get(layers[0]!.digest)![20]! ^= 1;
    await expectRefused("digest-mismatch", RegExp(`${layers[0]!.digest}: its content has`));
  });

  it("refuses a manifest or configuration with the wrong digest", async () => {
    const { digest, manifest } = source.image("v1", []);
    source.content.set(digest, Buffer.from("{}"));
    await expectRefused("digest-mismatch", /^manifest sha256:\w+ has the digest/, digest);
    source.content.get(manifest.config.digest)![5]! ^= 1;
    await expectRefused("digest-mismatch", /^configuration sha256:\w+ has the digest/);
  });

  it("refuses a truncated blob", async () => {
    const { digest } = source.image("v1", [layer()]).layers[0]!;
    source.content.set(digest, source.content.get(digest)!.subarray(0, 50));
    await expectRefused("digest-mismatch", /truncated after 50 of \d+ bytes/);
  });

  it("stops reading a blob that never ends", async () => {
    source.image("v1", [layer()]);
    source.serve = async function* () {
      for (;;) yield Buffer.alloc(64);
    };
    await expectRefused("digest-mismatch", /larger than the declared/);
  });

  it("refuses an oversized layer and too many layers before downloading", async () => {
    const { manifest, layers } = source.image("v1", [layer()]);
    const huge = { ...manifest, layers: [{ ...layers[0], size: 2 ** 40 }] };
    source.add(MediaType.ociManifest, huge, "v1");
    await expectRefused("too-large", /has 1099511627776 bytes; the limit is/);
    source.image("v1", Array(128).fill(layer()));
    await expectRefused("too-large", /128 layers; the limit is 127/);
    expect(source.opened).toEqual([]);
  });

  it("refuses the wrong platform and names the available ones", async () => {
    const { descriptor } = source.image("v1", [layer()], foreign);
    await expectRefused("wrong-platform", /is for linux\/s390x, not linux\//);
    source.index("v1", [descriptor]);
    await expectRefused("wrong-platform", /is for linux\/s390x/);
    const replica = await store.pull(source, "v1", { ...blobsOnly, platform: "any" });
    expect(replica.config.architecture).toBe("s390x");
  });

  it("passes on a missing tag and a refused login", async () => {
    await expectRefused("not-found", /v1 is not in the source/);
    source.image("v1", [layer()]);
    source.serve = () => {
      throw new ImageError("unauthorized", "login refused");
    };
    await expectFailure(store.pull(source, "v1"), "unauthorized", /login refused/);
    expect(await store.list()).toEqual([]);
    await expectConsistent(store);
  });

  it.each([
    ["a path as digest", { layers: [{ mediaType: "", digest: "sha256:../x", size: 1 }] }, /digest/],
    ["a manifest that is also an index", { manifests: [] }, /both an index and a manifest/],
    ["a manifest that claims to be an index", { mediaType: MediaType.ociIndex }, /media type/],
    ["a missing configuration", { config: undefined }, /"config": missing/],
    ["fewer layers than diff IDs", { layers: [] }, /0 layers, but its configuration has 1/],
  ])("refuses %s", async (_, change, message) => {
    const { manifest } = source.image("v1", [layer()]);
    source.add(MediaType.ociManifest, { ...manifest, ...change }, "v1");
    await expectRefused("invalid-manifest", message);
  });

  it("refuses artifacts, schema 1, endless nesting and malformed digests", async () => {
    const { manifest, descriptor } = source.image("image", []);
    const chart = { ...manifest.config, mediaType: "application/vnd.cncf.helm.config.v1+json" };
    source.add(MediaType.ociManifest, { ...manifest, config: chart }, "v1");
    await expectRefused("unsupported", /not a container image/);
    source.add("", { schemaVersion: 1 }, "v1");
    await expectRefused("unsupported", /schema 1/);
    let nested = source.index("v1", [descriptor]);
    for (let depth = 0; depth < 5; depth++) nested = source.index("v1", [nested]);
    await expectRefused("too-large", /nested indexes/);
    await expectRefused("invalid-reference", /invalid digest/, "sha256:../../etc");
  });
});
