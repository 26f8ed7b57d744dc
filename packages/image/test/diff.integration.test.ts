import { randomBytes } from "node:crypto";
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { beforeAll, describe, expect, it } from "vitest";
import type { ImageStore, Layer } from "../src/index.js";
import { readUpperDirectory } from "../src/layer/upper-directory.js";
import { digestOf } from "../src/oci/digest.js";
import { describeTree, describeXattrs, installed, mountOverlay, run } from "./support/host.js";
import { file, stream, symlink, tar } from "./support/images.js";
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

function emptyDirectory() {
  const path = scratch.path();
  mkdirSync(path);
  return path;
}

async function listing(layer: Layer, ...options: string[]) {
  const output = await run("tar", ["-t", ...options, "-f", blobPath(store, layer.digest)]);
  return output.trim().replace(/ +/g, " ").split("\n");
}

describe.runIf(canMount && installed("setfattr"))("diff", () => {
  it("lists and commits what a container changed", async () => {
    const files = ["etc/keep", "etc/edit", "etc/drop", "var/a", "var/b"].map((path) => file(path));
    const base = await store.createLayer(stream(tar(files)));
    const parent = await store.createImage({ layers: [base], config: { Cmd: ["sh"] } });
    const { lowerDirectories } = await store.unpack(parent.digest);
    const container = scratch.path();
    await using root = await mountOverlay(lowerDirectories, container);
    const script = `echo x > etc/edit; rm -r etc/drop var; mkdir var run; touch var/b run/secret
      mkfifo new; setfattr -n user.a -v 0xff00 etc/edit`;
    await run("sh", ["-ec", script], root.path);

    const upper = { upperDirectory: `${container}/upper`, exclude: ["/run/"] };
    const changes = await store.changes({ ...upper, lowerDirectories });
    expect(changes.map(({ kind, path }) => `${kind} ${path}`)).toEqual([
      "modified /etc",
      "deleted /etc/drop",
      "modified /etc/edit",
      "added /new",
      "modified /var",
      "deleted /var/a",
      "modified /var/b",
    ]);
    expect(await listing(await store.diff(upper))).toContain("var/.wh..wh..opq");

    const layer = await store.diff({ ...upper, lowerDirectories });
    expect(digestOf(gunzipSync(readFileSync(blobPath(store, layer.digest))))).toBe(layer.diffId);
    const image = await store.createImage({ parent: parent.digest, layers: [layer] });
    expect(image.config.config).toEqual({ Cmd: ["sh"] });
    const committed = await store.unpack(image.digest);
    await using next = await mountOverlay(committed.lowerDirectories, scratch.path());
    expect(Object.keys(describeTree(next.path)).join(" ")).toBe(
      "etc etc/edit etc/keep new var var/b",
    );
    expect(await describeXattrs(next.path)).toEqual(["# file: etc/edit user.a=0xff00"]);
  });

  it("gives equal digests for equal content, with shifted owners and clamped times", async () => {
    const layers: Layer[] = [];
    for (const [names, hostId] of [["abc", 0] as const, ["cba", 100_000] as const]) {
      const upperDirectory = emptyDirectory();
      for (const name of names) {
        writeFileSync(`${upperDirectory}/${name}`, name, { mode: 0o600 });
        chownSync(`${upperDirectory}/${name}`, hostId + 33, hostId);
      }
      const unshift = { hostId, size: 65_536 };
      layers.push(await store.diff({ upperDirectory, unshift, maxMtimeSeconds: 60 }));
    }
    expect(layers[1]).toEqual(layers[0]);
    expect((await listing(layers[1]!, "-v", "--utc"))[0]).toBe(
      "-rw------- 33/0 1 1970-01-01 00:01 a",
    );
  });

  it("refuses what a layer cannot express", async () => {
    const upperDirectory = emptyDirectory();
    writeFileSync(`${upperDirectory}/.wh.passwd`, "");
    await expectFailure(store.diff({ upperDirectory }), "unsupported", /"\/\.wh\.passwd"/);
    await run("setfattr", ["-n", "trusted.overlay.metacopy", ".wh.passwd"], upperDirectory);
    await expectFailure(store.changes({ upperDirectory }), "unsupported", /lower layer/);
    await expectConsistent(store);
  });
});

describe("reading an upper directory that changes", () => {
  it("does not follow a directory that becomes a symbolic link", async () => {
    const [upperDirectory, outside] = [emptyDirectory(), emptyDirectory()];
    mkdirSync(`${upperDirectory}/d`);
    writeFileSync(`${upperDirectory}/d/f`, "inside");
    writeFileSync(`${outside}/f`, "outside");
    const contents: string[] = [];
    for (const entry of await readUpperDirectory({ upperDirectory })) {
      const swap = 'mv d moved; ln -s "$0" d';
      if (entry.path === "d") await run("sh", ["-ec", swap, outside], upperDirectory);
      else if (entry.kind === "added") contents.push(readFileSync(entry.handle, "utf8"));
    }
    expect(contents).toEqual(["inside"]);
  });
});

describe("createLayer", () => {
  const content = tar([file("data", randomBytes(3_000_000))]);

  it("does not depend on how the stream is split", async () => {
    const layer = await store.createLayer(stream(content, 999));
    expect(layer.diffId).toBe(digestOf(content));
    expect(await store.createLayer(stream(content, 2_500_000))).toEqual(layer);
  });

  it("fails with its input", async () => {
    async function* broken() {
      yield content;
      throw new Error("upload interrupted");
    }
    await expect(store.createLayer(broken())).rejects.toThrow("upload interrupted");
    await expectConsistent(store);
  });

  describe.runIf(canMount)("with unpackOn", () => {
    const lower = tar([symlink("lib", "usr/lib"), file("usr/lib/old")]);
    const large = tar([file("lib/old", "new"), file("lib/data", Buffer.alloc(9_000_000, "data"))]);

    it("gives the layer and the files that a later unpack gives", async () => {
      const results = [];
      for (const isEarly of [false, true]) {
        const own = await scratch.open();
        const base = await own.createLayer(stream(lower));
        await using lease = own.lease();
        const options = { lease, ...(isEarly && { unpackOn: [base] }) };
        const layer = await own.createLayer(stream(large), options);
        expect(await own.createLayer(stream(large), options)).toEqual(layer);
        expect(filesOf(own).snapshots).toHaveLength(isEarly ? 2 : 0);
        const [top] = (await own.unpack([base, layer])).lowerDirectories;
        results.push({ layer, files: await describeTree(top) });
        await own.prune();
        expect(filesOf(own).snapshots).toHaveLength(isEarly ? 1 : 0);
        await expectConsistent(own);
      }
      expect(results[1]).toEqual(results[0]);
    });

    it("leaves nothing if the input, the blob or the unpacking fails", async () => {
      const own = await scratch.open({ limits: { maxBlobBytes: 1_000_000 } });
      const create = (input: AsyncIterable<Uint8Array>) => own.createLayer(input, { unpackOn: [] });
      async function* broken() {
        yield content.subarray(0, 600_000);
        throw new Error("upload interrupted");
      }
      await expect(create(broken())).rejects.toThrow("upload interrupted");
      await expectFailure(create(stream(tar([file("a", randomBytes(12_000_000))]))), "too-large");
      const escaping = tar([file("../a"), file("b", Buffer.alloc(12_000_000))]);
      await expectFailure(create(stream(escaping)), "invalid-layer", /outside the root/);
      expect(filesOf(own)).toEqual(NO_FILES);
    });
  });
});
