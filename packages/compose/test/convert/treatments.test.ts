import { describe, expect, it } from "vitest";
import { convert, memoryFiles, web } from "./support.js";

const ONLY_HERE = { localMachine: { id: "m1", canRun: () => true, isOnlyChoice: () => true } };
const FILES = { "a.conf": "x", "run.sh*": "x", "app.db": "x", "html/index.html": "x".repeat(6e5) };

const mounting = (mount: string, binds = "") =>
  web(`volumes: ['${mount}']`, `x-flotilla: { binds: { ${binds} } }`);

/** Files whose names can be listed, and whose content cannot be read. */
const deny = () => Promise.reject(new Error("permission denied"));
const UNREADABLE = { ...memoryFiles(FILES), read: deny, pack: deny, archive: deny };

const stored = (shown: string, treatment: string, readOnly = true) => ({
  knownPaths: {
    mounts: [{ source: `/app/${shown.slice(2)}`, shown, treatment, readOnly }],
    configs: [],
    overrides: [],
  },
});

const mountsOf = (...names: string[]) =>
  names.flatMap((name) => [`./${name}:/etc/a:ro`, `./${name}:/etc/a`]);

it.each(mountsOf("a.conf", "run.sh", "app.db", "html", "missing"))(
  "uses %s in place on the only machine, without reading it",
  async (mount) => {
    const { binds, of } = await convert(mounting(mount), {}, { ...ONLY_HERE, files: UNREADABLE });
    expect(binds).toMatchObject([{ treatment: "in-place" }]);
    expect(of("web").files).toEqual([]);
  },
);

it.each(["upload", "host"])(
  "keeps the stored treatment %s until binds changes it",
  async (treatment) => {
    const options = { ...ONLY_HERE, ...stored("./app.db", treatment, false) };
    const kept = await convert(mounting("./app.db:/a"), FILES, options);
    const changed = await convert(mounting("./app.db:/a", "./app.db: in-place"), FILES, options);
    expect([...kept.binds, ...changed.binds]).toMatchObject([
      { treatment },
      { treatment: "in-place" },
    ]);
  },
);

describe("a mount that gets another path", () => {
  const FILES = { "data/a": "1", "html/index.html": "1" };
  async function change(before: string, after: string, files: object, more = {}) {
    const first = await convert(web(`volumes: [${before}]`), FILES);
    const { unit, content, volumes } = first.of("web");
    const cluster = { deployed: new Map([[unit, content]]), existingVolumes: new Set(volumes) };
    return {
      first,
      ...(await convert(web(`volumes: [${after}]`), files, { ...cluster, ...more })),
    };
  }

  it("keeps its pinned copy and its unit if the earlier path is gone", async () => {
    const { first, of, binds } = await change("./data:/data", "./rows:/data", { "rows/a": "1" });
    expect(of("web").content).toBe(first.of("web").content);
    expect(binds[0].leaves).toBeUndefined();
  });

  it("leaves its pinned copy if both paths exist", async () => {
    const { binds } = await change("./data:/data", "./rows:/data", { ...FILES, "rows/a": "1" });
    expect(binds).toMatchObject([
      { volume: "shop.bind.rows", leaves: [{ volume: "shop.bind.data" }] },
    ]);
  });

  it("does not share its pinned copy with a new path of the earlier name", async () => {
    const volumeOrigins = new Map([["shop.bind.data", { shown: "./rows", mounts: [] }]]);
    const mounts = "./rows:/data, ./data:/var/lib/other";
    const { binds } = await change("./data:/data", mounts, FILES, { volumeOrigins });
    expect(binds.map(({ volume }) => volume)).toEqual(["shop.bind.data", "shop.bind.data.2"]);
  });

  it("stays an upload, whatever the new path looks like", async () => {
    const { binds } = await change("./html:/www", "./storage:/www", { "storage/app.db": "1" });
    expect(binds).toMatchObject([{ treatment: "upload" }]);
  });

  it.each(["./html:/www:ro", "./html:/srv"])("leaves its written upload for %s", async (mount) => {
    const { binds } = await change("./html:/www", mount, FILES);
    expect(binds[0].leaves).toEqual([{ service: "web", target: "/www", readOnly: false }]);
  });
});

it("does not keep an upload for data that gets its first writer", async () => {
  const { binds } = await convert(mounting("./app.db:/a"), FILES, stored("./app.db", "upload"));
  expect(binds).toMatchObject([{ treatment: "pin" }]);
});

it("says so if binds cannot apply", async () => {
  const { notices } = await convert(mounting("./a.conf:/a", "./a.conf: in-place"), FILES);
  expect(notices[0].message).toContain("cannot make ./a.conf in-place unless up runs on a machine");
});

it("gives a copy of a project its own configuration, and the data of its source", async () => {
  const copiedVolumes = new Set(["shop.bind.a.conf", "shop.bind.app.db"]);
  const text = web("volumes: ['./a.conf:/a:ro', './app.db:/b']");
  const { binds } = await convert(text, FILES, { copiedVolumes, existingVolumes: copiedVolumes });
  expect(binds).toMatchObject([{ treatment: "upload" }, { treatment: "pin" }]);
});

describe.each(mountsOf("a.conf", "run.sh", "html"))("an override of %s", (mount) => {
  async function overridden(isInEffect = true) {
    const { unit, content, uploads } = (
      await convert(mounting(mount), FILES, { deployed: new Map() })
    ).of("web");
    const overrides = [{ ...uploads[0], service: "web", machine: "m1", isInEffect }];
    const options = {
      deployed: new Map([[unit, content]]),
      knownPaths: { mounts: [], configs: [], overrides },
    };
    return { content, storedAs: uploads[0].storedAs, options };
  }

  it("keeps its unit file, and is not read", async () => {
    const { content, options } = await overridden();
    const { binds, of } = await convert(mounting(mount), {}, { ...options, files: UNREADABLE });
    expect(binds).toMatchObject([{ treatment: "in-place" }]);
    expect(of("web").content).toBe(content);
  });

  it("is still uploaded for a container on another machine", async () => {
    const { content, options } = await overridden(false);
    const { binds, of } = await convert(mounting(mount), FILES, { ...options, ...ONLY_HERE });
    expect(binds).toMatchObject([{ treatment: "upload" }]);
    expect(of("web").content).toBe(content);
  });

  it("is uploaded again if its service must leave the machine", async () => {
    const { storedAs, options } = await overridden();
    const localMachine = { id: "m1", canRun: () => false };
    const edited = Object.fromEntries(Object.keys(FILES).map((name) => [name, "edited"]));
    const { of } = await convert(mounting(mount), edited, { ...options, localMachine });
    expect(of("web").files).toHaveLength(1);
    expect(of("web").content).not.toContain(storedAs);
  });

  it("ends with binds, also once that entry is removed", async () => {
    const { storedAs, options } = await overridden();
    const text = mounting(mount, `${mount.split(":")[0]}: upload`);
    const { unit, content } = (await convert(text, FILES, options)).of("web");
    expect(content).not.toContain(storedAs);

    const later = await convert(mounting(mount), FILES, {
      ...options,
      deployed: new Map([[unit, content]]),
    });
    expect(later.of("web").content).toBe(content);
  });
});
