import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { CreateImageOptions, ImageStore } from "../src/index.js";
import { digestOf } from "../src/oci/digest.js";
import { collect, file, MemorySource, stream, symlink, tar } from "./support/images.js";
import {
  blobPath,
  expectConsistent,
  expectFailure,
  filesOf,
  NO_FILES,
  useScratch,
} from "./support/stores.js";

const scratch = useScratch();
let store: ImageStore;

beforeAll(async () => {
  store = await scratch.open();
});
beforeEach(() => store.prune({ all: true, buildCache: true }));

const newLayer = () => store.createLayer(stream(tar([file("data", randomBytes(1_000))])));

async function newImage(options: CreateImageOptions = {}) {
  return store.createImage({ layers: [await newLayer()], ...options });
}

describe("images and tags", () => {
  it("finds an image by tag, digest, ID and prefix", async () => {
    const { digest, id } = await newImage({ tags: ["app:1"] });
    for (const name of ["app:1", digest, id, id.slice(7, 19), digest.slice(0, 19)]) {
      expect((await store.inspect(name)).digest).toBe(digest);
    }
    expect(await store.get("app:2")).toBeUndefined();
    await expectFailure(store.inspect("app:2"), "not-found", /no such image: "app:2"/);
    for (const tag of ["", "a b", id]) await expectFailure(store.tag(id, tag), "invalid-reference");
  });

  it("pairs history entries with layers", async () => {
    const parent = await newImage({ history: [] });
    const history = [{ created_by: "ENV", empty_layer: true }, { created_by: "RUN" }];
    const { digest, layers } = await newImage({ parent: parent.digest, history });
    const steps = await store.history(digest);
    expect(steps.map((step) => [step.created_by, step.layer?.digest])).toEqual([
      ["RUN", layers[1]!.digest],
      ["ENV", undefined],
      [undefined, layers[0]!.digest],
    ]);
  });

  it("removes an image with its last tag, and keeps shared layers", async () => {
    const parent = await newImage({ tags: ["base"] });
    const before = filesOf(store);
    const child = await newImage({ parent: "base", tags: ["a", "b"] });
    expect(await store.remove("a")).toEqual({ untagged: ["a"], deleted: [], reclaimedBytes: 0 });
    const result = await store.remove("b");
    expect(result).toMatchObject({ untagged: ["b"], deleted: [child.digest] });
    expect(result.reclaimedBytes).toBeGreaterThan(child.layers[1]!.size);
    expect(filesOf(store)).toEqual(before);
    expect(await store.list()).toEqual([parent]);
  });

  it("keeps images, tags and pins across a restart, and has one owner at a time", async () => {
    const { directory } = store;
    const image = await newImage({ tags: ["app"] });
    const damaged = await newImage({ tags: ["damaged"] });
    await store.pin("web@1", [image.digest]);
    await expectFailure(scratch.open({ directory }), "in-use", /already open/);
    await store.close();
    writeFileSync(blobPath(store, damaged.id), "bit rot");
    store = await scratch.open({ directory });
    expect(await store.list()).toEqual([image]);
    await expectFailure(store.remove(image.digest), "in-use", /in use by "web@1"/);
    await store.unpin("web@1");
    await store.prune({ all: true });
    expect(filesOf(store)).toEqual(NO_FILES);
  });
});

describe("prune", () => {
  it("keeps what is tagged, pinned, leased, cached or recent", async () => {
    const lease = store.lease();
    const [tagged, pinned, leased, dangling] = [
      await newImage({ tags: ["app"] }),
      await newImage(),
      await newImage({ lease }),
      await newImage(),
    ];
    await store.pin("unit", [pinned.digest]);
    const cached = await newLayer();
    await store.cacheLayer("RUN make", cached);
    expect((await store.prune({ minAgeMs: 3_600_000 })).deleted).toEqual([]);
    expect((await store.prune()).deleted).toEqual([dangling.digest]);
    expect((await store.prune({ all: true })).deleted).toEqual([tagged.digest]);
    expect(await store.cachedLayer("RUN make")).toEqual(cached);
    await expectConsistent(store);

    lease.release();
    expect((await store.prune()).deleted).toEqual([leased.digest]);
    await store.unpin("unit");
    await store.prune({ buildCache: true });
    expect(await store.cachedLayer("RUN make")).toBeUndefined();
    expect(filesOf(store)).toEqual(NO_FILES);
    await expectFailure(store.createImage({ layers: [cached] }), "not-found", /not in the store/);
  });

  it.runIf(canMount)("never takes content from a concurrent pull or a lease", async () => {
    const source = new MemorySource();
    source.image("v1", [tar([file("a")]), tar([file("b")])]);
    let pulling = true;
    const pruning = (async () => {
      for (; pulling; await sleep(2)) await store.prune({ all: true });
    })();
    try {
      for (let round = 0; round < 5; round++) {
        await using lease = store.lease();
        const { layers } = await store.pull(source, "v1", { lease });
        for (const { digest } of layers) expect(existsSync(blobPath(store, digest))).toBe(true);
        const { lowerDirectories } = await store.unpack(layers);
        expect(lowerDirectories.map((path) => readdirSync(path))).toEqual([["b"], ["a"]]);
      }
    } finally {
      pulling = false;
      await pruning;
    }
  });
});

describe("save and load", () => {
  const blobsOnly = { unpack: false };

  it("keeps digests and tags, through files and compressed streams", async () => {
    const base = await newImage({ tags: ["base:1"] });
    const app = await newImage({ parent: "base:1" });
    const path = scratch.path();
    await store.saveToFile(["base:1", { image: app.digest, tags: ["app:1", "app:2"] }], path);
    await store.prune({ all: true });
    const loaded = await store.load(path, blobsOnly);
    expect(loaded.map(({ digest, tags }) => [digest, tags])).toEqual([
      [base.digest, ["base:1"]],
      [app.digest, ["app:1", "app:2"]],
    ]);
    await store.prune({ all: true });
    const mapTag = (name: string) => (name === "app:1" ? "renamed" : undefined);
    const again = await store.load(stream(gzipSync(readFileSync(path))), { ...blobsOnly, mapTag });
    expect(again.map(({ tags }) => tags)).toEqual([[], ["renamed"]]);
    await expectConsistent(store);
  });

  it("loads a Docker archive with a repeated layer", async () => {
    const layer = tar([file("a")]);
    const rootfs = { type: "layers", diff_ids: [digestOf(layer), digestOf(layer)] };
    const config = JSON.stringify({ ...store.platform, rootfs });
    const Config = `${digestOf(config).slice(7)}.json`;
    const manifest = [{ Config, RepoTags: null, Layers: ["1/layer.tar", "2/layer.tar"] }];
    const archive = tar([
      symlink("./2/layer.tar", "../1/layer.tar"),
      file("./1/layer.tar", layer),
      file(Config, config),
      file("manifest.json", JSON.stringify(manifest)),
    ]);
    const [image] = await store.load(stream(archive), { unpack: canMount });
    expect(image).toMatchObject({ id: digestOf(config), tags: [] });
    expect(image!.layers).toHaveLength(2);
  });

  it("refuses damaged archives", async () => {
    const { layers } = await newImage({ tags: ["app"] });
    const blob = readFileSync(blobPath(store, layers[0]!.digest));
    const sound = await collect(store.save(["app"]));
    await store.prune({ all: true });
    const at = sound.indexOf(blob) + 100;
    const escaping = JSON.stringify([{ Config: "../../lock", Layers: [] }]);
    const cases: [Buffer, string, RegExp][] = [
      [sound.subarray(0, at), "invalid-archive", /truncated inside "blobs/],
      [Buffer.from(sound).fill(0, at, at + 9), "digest-mismatch", /in the archive has the digest/],
      [Buffer.from("FROM scratch"), "invalid-archive", /cannot read the image archive/],
      [tar([file("etc/passwd")]), "invalid-archive", /neither index.json nor manifest.json/],
      [tar([file("manifest.json", escaping)]), "invalid-archive", /lacks "\.\.\/\.\.\/lock"/],
    ];
    for (const [archive, code, message] of cases) {
      await expectFailure(store.load(stream(archive), blobsOnly), code, message);
      expect(filesOf(store)).toEqual(NO_FILES);
    }
    await expectFailure(store.load(scratch.path()), "not-found", /no such file/);
  });

  it("leaves an existing file alone if saving fails", async () => {
    const path = scratch.path();
    writeFileSync(path, "old");
    await expectFailure(store.saveToFile(["missing"], path), "not-found");
    expect(statSync(path).size).toBe(3);
  });
});
