import * as fs from "node:fs";
import { canMount } from "@flotilla/test-support/abilities";
import * as fc from "fast-check";
import { beforeAll, describe, expect, it } from "vitest";
import type { ImageStore, Layer } from "../src/index.js";
import { TarReader } from "../src/tar/reader.js";
import { describeTree, mountOverlay } from "./support/host.js";
import { directory, type Entry, file, hardlink, stream, symlink, tar } from "./support/images.js";
import { useScratch } from "./support/stores.js";

const seed = Number(process.env["SEED"] ?? 17);
const numRuns = Number(process.env["ROUNDS"] ?? 20);
const scratch = useScratch();
let store: ImageStore;

beforeAll(async () => {
  store = await scratch.open();
});

// Few names, so that entries often replace each other.
const path = fc
  .array(fc.constantFrom("a", "b", "c"), { minLength: 1, maxLength: 3 })
  .map((names) => names.join("/"));
const mode = fc.constantFrom(0o644, 0o700, 0o4755, 0o2775, 0o1777);
const uid = fc.constantFrom(0, 33, 3_000_000);
const parentsOf = (path: string) =>
  [...path.matchAll(/\//g)].map((slash) => path.slice(0, slash.index));

type Step = { kind: string; path: string; mode: number; uid: number; content: string };

function steps(...kinds: string[]) {
  const content = fc.stringMatching(/^[a-z]{1,5}$/);
  const step = fc.record({ kind: fc.constantFrom(...kinds), path, mode, uid, content });
  return fc.array(step, { minLength: 3, maxLength: 12, size: "max" });
}

/** The image specification's rules, applied to a flat map of paths. */
class Model {
  readonly tree = new Map<string, { mode: string; owner: string; text?: string; layer: number }>();

  /** Returns the entries of one layer. Each lists its parents, as real layers do. */
  addLayer(layer: number, steps: Step[]): Entry[] {
    return steps.flatMap((step) => {
      const { kind, path, mode, uid, content } = step;
      const parents = parentsOf(kind === "opaque" ? `${path}/` : path).map((parent) =>
        this.#put(layer, directory(parent, { mode, uid })),
      );
      if (kind === "whiteout" || kind === "opaque") {
        this.#remove((key) => key.startsWith(`${path}/`) || key === path, layer);
        const name = kind === "opaque" ? `${path}/.wh..wh..opq` : path.replace(/\w$/, ".wh.$&");
        return [...parents, file(name)];
      }
      if (kind === "symlink") return [...parents, this.#put(layer, symlink(path, content))];
      const entry = kind === "file" ? file(path, content) : directory(path);
      return [...parents, this.#put(layer, { ...entry, mode, uid })];
    });
  }

  #put(layer: number, entry: Entry) {
    const { path, type = "file", mode = 0o777, uid = 0 } = entry;
    if (type !== "directory") this.#remove((key) => key.startsWith(`${path}/`), Infinity);
    const bits = type === "file" ? 0o100000 : type === "symlink" ? 0o120000 : 0o40000;
    const text = (entry.content ?? entry.linkTarget) as string;
    this.tree.set(path, { mode: (bits | mode).toString(8), owner: `${uid}:0`, text, layer });
    return entry;
  }

  #remove(matches: (path: string) => boolean, belowLayer: number) {
    for (const [key, { layer }] of this.tree) {
      if (matches(key) && layer < belowLayer) this.tree.delete(key);
    }
  }
}

const layerSteps = steps("file", "file", "directory", "symlink", "whiteout", "opaque");

async function mountLayers(layers: Layer[], at = scratch.path()) {
  return mountOverlay((await store.unpack(layers)).lowerDirectories, at);
}

/** Does to a mounted root what a container might. */
function perform(root: string, { kind, path, mode, uid, content }: Step, other: string) {
  const target = `${root}/${path}`;
  const actions: Record<string, () => void> = {
    write: () => fs.appendFileSync(target, content),
    mkdir: () => fs.mkdirSync(target, { recursive: true }),
    remove: () => fs.rmSync(target, { recursive: true }),
    recreate() {
      fs.rmSync(target, { recursive: true });
      fs.mkdirSync(target);
    },
    symlink: () => fs.symlinkSync(content, target),
    link: () => fs.linkSync(`${root}/${other}`, target),
    rename: () => fs.renameSync(`${root}/${other}`, target),
    chmod: () => fs.chmodSync(target, mode),
    chown: () => fs.lchownSync(target, uid, uid),
  };
  try {
    actions[kind]!();
  } catch {
    // Many random steps are impossible, such as writing to a directory.
  }
}

describe.runIf(canMount)("layers", { timeout: 120_000 + numRuns * 2_000 }, () => {
  it("mount as the specification's rules predict", async () => {
    const images = fc.array(layerSteps, { minLength: 2, maxLength: 3 });
    const property = fc.property(images, async (image) => {
      const model = new Model();
      const tars = image.map((steps, index) => tar(model.addLayer(index, steps)));
      const layers = await Promise.all(tars.map((layer) => store.createLayer(stream(layer))));
      await using root = await mountLayers(layers);
      const actual = Object.entries(describeTree(root.path)).map(
        ([path, { mode, owner, content, target }]) => [path, mode, owner, content ?? target],
      );
      const expected = [...model.tree].map(([path, e]) => [path, e.mode, e.owner, e.text]);
      expect(actual.sort()).toEqual(expected.sort());
    });
    await fc.assert(property, { seed, numRuns });
  });

  it("reproduce a container's root when its diff is applied", async () => {
    const edits = steps(
      ..."write mkdir remove recreate symlink link rename chmod chown".split(" "),
    );
    const property = fc.property(layerSteps, edits, fc.boolean(), async (image, edits, tell) => {
      const base = await store.createLayer(stream(tar(new Model().addLayer(0, image))));
      const container = scratch.path();
      await using live = await mountLayers([base], container);
      for (const [i, edit] of edits.entries()) perform(live.path, edit, edits.at(i - 1)!.path);
      const layer = await store.diff({
        upperDirectory: `${container}/upper`,
        ...(tell && (await store.unpack([base]))),
      });
      const expected = describeTree(live.path);
      for (const entry of Object.values(expected)) entry.mtime -= entry.mtime % 10n ** 9n;
      await using committed = await mountLayers([base, layer]);
      expect(describeTree(committed.path)).toEqual(expected);
    });
    await fc.assert(property, { seed, numRuns });
  });

  it("never change anything outside their root", async () => {
    const outside = scratch.path();
    fs.mkdirSync(`${outside}/a`, { recursive: true });
    for (const name of ["a/b", "b"]) fs.writeFileSync(`${outside}/${name}`, "untouched");
    const state = () => [describeTree(outside), fs.statSync(`${outside}/b`).nlink];
    const before = state();
    const exit = fc.constantFrom(
      outside,
      `${outside}/b`,
      `${"../".repeat(12)}${outside}`,
      "b",
      "a",
    );
    const entry = fc.oneof(
      { weight: 3, arbitrary: fc.tuple(path, exit).map((pair) => symlink(...pair)) },
      path.map((path) => file(path, "changed", { uid: 5, mtimeNanoseconds: 1 })),
      path.map((path) => directory(path, { uid: 5 })),
      path.map((path) => file(path.replace(/\w$/, ".wh.$&"))),
      fc.tuple(path, path).map((pair) => hardlink(...pair)),
    );
    const images = fc.array(fc.array(entry, { minLength: 2, maxLength: 4 }), {
      minLength: 2,
      maxLength: 2,
    });
    const property = fc.property(images, async (image) => {
      const layers = await Promise.all(image.map((e) => store.createLayer(stream(tar(e)))));
      await store.unpack(layers).catch((error) => expect(error.code).toBe("invalid-layer"));
      expect(state()).toEqual(before);
    });
    await fc.assert(property, { seed, numRuns });
  });
});

describe("tar", () => {
  const bytes = (maxLength: number, min = 1) =>
    fc
      .uint8Array({ min, minLength: 1, maxLength, size: "max" })
      .map((array) => Buffer.from(array).toString("latin1"));
  const entry = fc.record({
    path: bytes(300),
    uid: fc.integer({ min: 0, max: 2 ** 32 - 2 }),
    mtime: fc.integer({ min: -(2 ** 40), max: 2 ** 40 }),
    xattrs: bytes(120, 0).map((value) => new Map([["user.a", value]])),
    content: fc.uint8Array({ maxLength: 1_100, size: "max" }).map((array) => Buffer.from(array)),
  });

  async function readAll(archive: Buffer, chunkSize: number) {
    const reader = new TarReader(stream(archive, chunkSize) as AsyncIterable<Buffer>);
    const entries = [];
    for (let header = await reader.next(); header; header = await reader.next()) {
      const pieces: Buffer[] = [];
      for (let piece = await reader.read(); piece; piece = await reader.read()) pieces.push(piece);
      const { path, uid, mtime, xattrs } = header;
      entries.push({ path, uid, mtime, xattrs, content: Buffer.concat(pieces) });
    }
    return entries;
  }

  it("reads what it wrote, in chunks of any size", async () => {
    const entries = fc.array(entry, { maxLength: 3 });
    const property = fc.property(entries, fc.nat(2_000), async (entries, size) => {
      expect(await readAll(tar(entries), size + 1)).toEqual(entries);
    });
    await fc.assert(property, { seed, numRuns: 5 * numRuns });
  });

  it("reports damage only as invalid-layer", async () => {
    const property = fc.property(entry, fc.nat(1_500), fc.nat(255), async (entry, at, byte) => {
      const damaged = tar([entry]).fill(byte, at, at + 1);
      await readAll(damaged, 700).catch((error) => expect(error.code).toBe("invalid-layer"));
    });
    await fc.assert(property, { seed, numRuns: 10 * numRuns });
  });
});
