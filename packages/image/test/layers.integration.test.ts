import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { beforeAll, describe, expect, it } from "vitest";
import type { ImageStore } from "../src/index.js";
import { describeTree, describeXattrs, installed, mountOverlay, run } from "./support/host.js";
import {
  directory,
  type Entry,
  file,
  hardlink,
  type LayerInput,
  MemorySource,
  symlink,
  tar,
} from "./support/images.js";
import { expectFailure, filesOf, NO_FILES, useScratch } from "./support/stores.js";

const scratch = useScratch();
let store: ImageStore;

beforeAll(async () => {
  store = await scratch.open({ limits: { maxLayerBytes: 2 ** 23, maxLayerEntries: 50 } });
});

async function unpack(...layers: (LayerInput | Entry[])[]) {
  const source = new MemorySource();
  source.image(
    "v1",
    layers.map((layer) => (Array.isArray(layer) ? tar(layer) : layer)),
  );
  return store.unpack((await store.pull(source, "v1")).digest);
}

async function mounted(...layers: (LayerInput | Entry[])[]) {
  await using root = await mountOverlay((await unpack(...layers)).lowerDirectories, scratch.path());
  return describeTree(root.path);
}

async function expectRefused(layer: LayerInput | Entry[], code: string, message: RegExp) {
  await store.prune({ all: true });
  await expectFailure(unpack(layer), code, message);
  expect(await store.list()).toEqual([]);
  if (code === "digest-mismatch") await store.prune();
  expect(filesOf(store)).toEqual(NO_FILES);
}

describe.runIf(canMount)("unpacking", () => {
  it("keeps owners, special bits, devices and links", async () => {
    const tree = await mounted([
      file("su", "x", { mode: 0o4755, uid: 3_000_000, gid: 7, mtime: -5 }),
      hardlink("again", "su"),
      { type: "character", path: "null", major: 1, minor: 3, mode: 0o666 },
      { type: "block", path: "disk", major: 259, minor: 300 },
      { type: "fifo", path: "pipe", uid: 9 },
      hardlink("pipe2", "pipe"),
      directory("tmp", { mode: 0o1777, mtime: 12 }),
      file("tmp/\xff\xfe", "not UTF-8"),
    ]);
    expect(tree).toMatchObject({
      su: { mode: "104755", owner: "3000000:7", mtime: -5_000_000_000n, linkOf: "again" },
      null: { mode: "20666", device: 0x103n },
      disk: { mode: "60644", device: 0x11032cn },
      pipe2: { mode: "10644", owner: "9:0", linkOf: "pipe" },
      tmp: { mode: "41777", mtime: 12_000_000_000n },
      "tmp/\xff\xfe": { content: "not UTF-8" },
    });
  });

  it.each(["pax", "gnu"])("reproduces a tree that GNU tar packed as %s", async (format) => {
    const from = scratch.path();
    const deep = `${"long-name-".repeat(12)}/ü`;
    mkdirSync(`${from}/${deep}`, { recursive: true });
    writeFileSync(`${from}/${deep}/file`, randomBytes(700_000));
    await run("ln", ["-s", `${deep}/file`, "link"], from);
    await run("chown", ["-h", "4000000000:70000", "link"], from);
    const options = format === "gnu" ? ["--mtime=@77"] : [];
    const archive = execFileSync("tar", ["-c", `--format=${format}`, ...options, "-C", from, "."]);
    const expected = describeTree(from);
    if (format === "gnu")
      for (const entry of Object.values(expected)) entry.mtime = 77n * 10n ** 9n;
    expect(await mounted(archive)).toEqual(expected);
  });

  it.runIf(installed("getfattr"))("keeps binary attributes and drops overlayfs's own", async () => {
    const capability = `\x01\0\0\x02\xc0${"\0".repeat(15)}`;
    const redirect = ["trusted.overlay.redirect", "/etc"] as const;
    const { lowerDirectories } = await unpack(
      [directory("d", { xattrs: new Map([redirect, ["user.a", "\xff"]]) })],
      [file("d/f", "", { uid: 5, xattrs: new Map([["security.capability", capability]]) })],
    );
    expect(await describeXattrs(lowerDirectories[0]!)).toEqual([
      "# file: d user.a=0xff",
      `# file: d/f security.capability=0x01000002c0${"00".repeat(15)}`,
    ]);
  });

  it("applies whiteouts only to lower layers, in any order", async () => {
    const tree = await mounted(
      ["a/old", "a/sub/old", "b/old", "c", "d", "e/kept"].map((path) => file(path)),
      ["a/sub/new", "a/.wh..wh..opq", "b/new", ".wh.b", ".wh.c", "d", ".wh.d", "n/.wh.x"].map(
        (path) => file(path),
      ),
    );
    expect(Object.keys(tree).join(" ")).toBe("a a/sub a/sub/new b b/new d e e/kept");
    const replaced = await mounted([file("old")], [file(".wh..wh..opq"), file("new")]);
    expect(Object.keys(replaced)).toEqual(["new"]);
  });

  it("uses lower layers for unlisted parents, symbolic links and hard links", async () => {
    const tree = await mounted(
      [directory("usr", { mode: 0o710, uid: 4 }), symlink("lib", "usr"), file("usr/a", "text")],
      [file("lib/b"), hardlink("c", "lib/a")],
    );
    expect(tree).toMatchObject({
      usr: { mode: "40710", owner: "4:0" },
      lib: { target: "usr" },
      "usr/a": { content: "text", linkOf: "c" },
      "usr/b": { content: "" },
    });
  });

  it("gives short names for mounting many layers, and a root to an empty image", async () => {
    expect(await mounted()).toEqual({});
    const layers = Array.from({ length: 3 }, (_, i) => [file(`f${i}`)]);
    const { lowerDirectories } = await unpack(...layers);
    const names = lowerDirectories.map((path) => basename(path));
    expect(127 * (names[0]!.length + 1)).toBeLessThan(3_500);
    await using root = await mountOverlay(names, scratch.path(), dirname(lowerDirectories[0]!));
    expect(readdirSync(root.path).sort()).toEqual(["f0", "f1", "f2"]);
  });

  it("keeps setuid files out of reach of other users", async () => {
    const { lowerDirectories } = await unpack([file("su", "", { mode: 0o4755 })]);
    for (const path of [dirname(lowerDirectories[0]!), `${store.directory}/tmp`]) {
      expect(statSync(path).mode & 0o077).toBe(0);
    }
  });

  it("reads files through links that stay inside the root", async () => {
    const root = await unpack(
      [file("real/passwd", "ours"), file("gone"), { type: "fifo", path: "pipe" }],
      [
        symlink("etc", "../../d/e"),
        symlink("d/e", "/real"),
        symlink("host", "/proc/version"),
        file(".wh.gone"),
      ],
    );
    expect(Buffer.from((await store.readFile(root, "/etc/passwd"))!).toString()).toBe("ours");
    for (const path of ["/host", "/gone", "/pipe", "/etc"]) {
      expect(await store.readFile(root, path)).toBeUndefined();
    }
  });
});

describe.runIf(canMount)("path confinement", () => {
  it("resolves absolute names and links inside the root", async () => {
    const outside = scratch.path();
    mkdirSync(outside);
    for (const name of ["victim", "other"]) writeFileSync(`${outside}/${name}`, "untouched");
    const before = [describeTree(outside), lstatSync(outside).mode];
    const tree = await mounted(
      [symlink("lower", outside)],
      [
        file(`${outside}/absolute`, "1"),
        symlink("up", `${"../".repeat(20)}${outside}`),
        file("up/victim", "2"),
        file("lower/through", "3"),
        file("lower/.wh.other"),
        symlink("duplicate", `${outside}/victim`),
        file("duplicate", "4"),
        // A directory's mode is set last, when its name may have become a link.
        directory("swapped", { mode: 0o7 }),
        file("swapped/victim", "5", { xattrs: new Map([["user.a", "b"]]), mtime: -1 }),
        symlink("swapped", outside),
      ],
    );
    expect([describeTree(outside), lstatSync(outside).mode]).toEqual(before);
    const inside = outside.slice(1);
    const paths = [`${inside}/absolute`, `${inside}/victim`, `${inside}/through`, "duplicate"];
    expect(paths.map((path) => tree[path]?.content)).toEqual(["1", "2", "3", "4"]);

    const viaLink = [symlink("s", outside), hardlink("h", "s/victim")];
    await expectRefused(viaLink, "invalid-layer", /not a file in the image/);
    await expectRefused([hardlink("h", `${outside}/victim`)], "invalid-layer", /not a file in/);
  });

  it.each<[string, Entry[], RegExp]>([
    ["a name with ..", [file("a/../../x")], /"a\/\.\.\/\.\.\/x" is outside the root/],
    ["a hard link with ..", [hardlink("h", "../../lock")], /outside the root/],
    ["a whiteout of the parent", [file("a/.wh...")], /bad whiteout/],
    ["a bare whiteout", [file(".wh.")], /bad whiteout/],
    ["a link as the root", [symlink(".", "x")], /replaces the root/],
    ["a link loop", [symlink("a", "a"), file("a/x")], /too many levels/],
    ["a file as parent", [file("a"), file("a/x")], /not a directory/],
    ["a long name", [file("n".repeat(300))], /too long a name/],
  ])("refuses %s", (_, entries, message) => expectRefused(entries, "invalid-layer", message));
});

describe.runIf(canMount)("damaged and oversized layers", () => {
  const sound = tar([file("data", randomBytes(600_000))]);
  const zstd = (input: Buffer) => execFileSync("zstd", ["-c"], { input });

  it("reads plain tar and concatenated gzip members", async () => {
    const plain = tar([file("plain")]);
    const two = tar([file("two")]);
    const blob = Buffer.concat([gzipSync(two.subarray(0, 100)), gzipSync(two.subarray(100))]);
    const tree = await mounted({ blob: plain, tar: plain }, { blob, tar: two });
    expect(Object.keys(tree)).toEqual(["plain", "two"]);
  });

  it.runIf(installed("zstd"))("reads zstd and refuses it when damaged", async () => {
    const whole = zstd(sound);
    await expectRefused({ blob: whole.subarray(0, -9), tar: sound }, "invalid-layer", /zstd data/);
    const damaged = Buffer.from(whole).fill(0xff, 4, 40);
    await expectRefused({ blob: damaged, tar: sound }, "invalid-layer", /zstd data is damaged/);
    const skippable = Buffer.from("502a4d1802000000abcd", "hex");
    const frames = [skippable, zstd(sound.subarray(0, 999)), zstd(sound.subarray(999)), skippable];
    expect(await mounted({ blob: Buffer.concat(frames), tar: sound })).toHaveProperty("data");
  });

  it("refuses truncated and damaged data, although the blob has the right digest", async () => {
    const blob = gzipSync(sound).subarray(0, 300_000);
    await expectRefused({ blob, tar: sound }, "invalid-layer", /gzip data is damaged or truncated/);
    await expectRefused(sound.subarray(0, 9_000), "invalid-layer", /truncated inside "data"/);
    await expectRefused(Buffer.alloc(2_000, "junk"), "invalid-layer", /damaged header/);
  });

  it("refuses a layer that differs from its diff ID", async () => {
    const layer = { blob: gzipSync(tar([file("other")])), tar: sound };
    await expectRefused(layer, "digest-mismatch", /uncompressed layer has digest/);
  });

  it("stops at the size and entry limits", async () => {
    await expectRefused([file("zeros", Buffer.alloc(2 ** 24))], "too-large", /exceeds 8388608/);
    await expectRefused([file(`${"d/".repeat(60)}f`)], "too-large", /more than 50 entries/);
  });
});
