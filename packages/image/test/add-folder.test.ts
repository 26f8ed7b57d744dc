import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { packPath } from "../src/build/context/index.js";
import { TarReader } from "../src/tar/reader.js";
import { directory, file, hardlink, stream, symlink, tar } from "./support/images.js";
import { useScratch } from "./support/stores.js";

const scratch = useScratch();

function folderWith(...files) {
  const folder = scratch.path();
  for (const name of files) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), name);
  }
  return folder;
}

async function headersOf(chunks) {
  const [reader, headers] = [new TarReader(chunks), []];
  for (let header = await reader.next(); header; header = await reader.next()) headers.push(header);
  return headers;
}

describe("omit", () => {
  const FILES = ["!notes", ".env", ".env.example", ".git/config", "[id].js", "a[", "src/.env"];

  it.each([
    [["./.env"], [".env"]],
    [["/.env\r", "# a [comment", ""], [".env"]],
    [["[product-id]"], []],
    [[".git/"], [".git/", ".git/config"]],
    [[".env*"], [".env", ".env.example"]],
    [
      ["**/.env*", "!.env.example"],
      [".env", "src/.env"],
    ],
    [
      [".git", "src", "!*/config"],
      ["src/", "src/.env"],
    ],
    [
      ["[id].js", "!notes", "a["],
      ["!notes", "[id].js", "a["],
    ],
  ])("%j leaves out %j", async (omit, missing) => {
    const folder = folderWith(...FILES);
    const paths = async (options) =>
      (await headersOf(packPath(folder, options))).map(({ path }) => path.slice(2));
    const kept = await paths({ omit });
    expect((await paths({})).filter((path) => !kept.includes(path))).toEqual(missing);
  });

  it("refuses an invalid pattern", async () => {
    const archive = packPath(folderWith(".env"), { omit: ["*.[env"] });
    await expect(buffer(archive)).rejects.toThrow("invalid pattern");
  });

  it("takes a path on the host", async () => {
    const folder = folderWith(".env", "a");
    const headers = await headersOf(packPath(folder, { omit: [join(folder, ".env")] }));
    expect(headers.map(({ path }) => path)).toEqual(["./", "./a"]);
  });
});

describe("a layer that leaves out its parents", () => {
  const HOME = { uid: 1000, gid: 1000, mode: 0o750 };
  const BASE = [
    ...["home", "usr", "usr/lib"].map((path) => directory(path)),
    directory("home/node", HOME),
    symlink("lib", "/usr/lib"),
  ];
  let opened: ReturnType<typeof scratch.open> | undefined;

  /** Adds a layer to the base, and returns the entries that the image has for it. */
  async function add(input, { between = [], ...options } = {}) {
    opened ??= scratch.open();
    const store = await opened;
    const layers = await Promise.all(
      [BASE, ...between].map((each) => store.createLayer(stream(tar(each)))),
    );
    const { digest: parent } = await store.createImage({ layers });
    const layer = await store.createLayer(input);
    const top = (await store.createImage({ parent, layers: [layer], ...options })).layers.at(-1);
    const bytes = gunzipSync(await buffer((await store.source.openBlob(top, { offset: 0 })).body));
    return { headers: await headersOf(stream(bytes)), bytes, isCopy: top.digest !== layer.digest };
  }
  const app = (name) => packPath(folderWith("index.js"), { name, reproducible: true });

  it("gets them with the owner and mode that they have in the base", async () => {
    const { headers, bytes } = await add(app("home/node/app"));
    expect(headers).toMatchObject([
      { path: "home/", uid: 0 },
      { path: "home/node/", ...HOME },
      { path: "home/node/app/", uid: 0 },
      { path: "home/node/app/index.js", size: 8 },
    ]);
    expect(bytes.includes("index.js\0", 4 * 512)).toBe(true);
  });

  it("gets the paths behind a link, which Docker would replace", async () => {
    const { headers } = await add(stream(tar([file("lib/a", "a"), hardlink("lib/b", "lib/a")])));
    expect(headers.map(({ path }) => path)).toEqual(["usr/", "usr/lib/", "usr/lib/a", "usr/lib/b"]);
    expect(headers.at(-1).linkTarget).toBe("usr/lib/a");
  });

  it("stays as it is if Docker would make the same parents, or on request", async () => {
    expect((await add(app("usr/lib/app"))).isCopy).toBe(false);
    expect((await add(app("home/node/app"), { verbatim: true })).isCopy).toBe(false);
    for (const whiteout of ["home/.wh.node", "home/.wh..wh..opq"]) {
      const between = [[directory("home"), file(whiteout)]];
      expect((await add(app("home/node/app"), { between })).isCopy).toBe(false);
    }
  });
});

it("writes a time and an architecture only in the forms that Docker reads", async () => {
  const store = await scratch.open();
  const platform = { os: "linux", architecture: "x64" };
  const { config } = await store.createImage({ created: "2026-01-31", platform });
  expect(config).toMatchObject({ created: "2026-01-31T00:00:00Z", architecture: "amd64" });
  for (const [created, written] of [
    ["2026-01-31 13:00:00 +0100", "2026-01-31T12:00:00.000Z"],
    ["Sat, 31 Jan 2026 12:00:00 GMT", "2026-01-31T12:00:00.000Z"],
    ["2026-01-31T12:00:00", "2026-01-31T12:00:00.000Z"],
    ["31.1.2026", undefined],
    ["", undefined],
  ]) {
    expect((await store.createImage({ created })).config.created).toBe(written);
  }
});
