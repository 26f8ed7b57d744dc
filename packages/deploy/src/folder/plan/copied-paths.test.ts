import * as fs from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { packPath } from "@flotilla/image/build/context";
import { unpackPath } from "@flotilla/image/internal/build-context";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { container, folderWith } from "../../../test/folder.js";
import { prepareFolder } from "./prepare.js";

const LATER = new Date(Date.now() + 3_600_000);

/** A folder on another computer than the cluster's machine, whose volumes are directories. */
function remoteFolder(files: Record<string, string>) {
  const directory = folderWith(files);
  const disk = folderWith({});
  const state = { units: [], volumes: [], configs: new Map() };
  const { context } = contextOf({
    machines: async () => [{ id: "m1", name: "n1" }],
    units: async () => state.units,
    findUnit: async (name) => state.units.find((unit) => unit.name === name),
    projects: { list: async () => [] },
    deployments: { homes: async () => ({}) },
    secrets: {
      list: async () => [...state.configs.keys()].map((name) => ({ name, units: [] })),
      readConfig: async (name) => state.configs.get(name),
      set: async (_kind, name, value) => void state.configs.set(name, value),
    },
    volumes: {
      list: async () => state.volumes,
      projectPaths: async () => ({ mounts: [], storedFiles: [], overrides: [], edits: [] }),
      backup: async (name) => Readable.from(packPath(join(disk, name), { name: "." })),
      async restore(name, archive) {
        fs.mkdirSync(join(disk, name), { recursive: true });
        await unpackPath(Readable.from([await buffer(archive)]), join(disk, name));
        const id = Date.now().toString(36).padStart(10, "0");
        state.volumes.push({ name, id, machine: "m1", state: "ready", units: [] });
        return { machine: "m1" };
      },
    },
  });
  return {
    state,
    local: (path: string) => join(directory, path),
    /** Writes to the newest volume, as a container does. */
    write(path: string, text: string) {
      const file = join(disk, state.volumes.at(-1).name, path);
      fs.writeFileSync(file, text);
      fs.utimesSync(file, LATER, LATER);
    },
    /** Returns the names of the consequences, and deploys if it may. */
    async deploy({ accept = false } = {}) {
      const { consequences, units, provide } = await prepareFolder(context, directory);
      if (accept || consequences.length === 0) {
        await provide();
        state.units = units.map((unit) => ({ ...unit, folder: "shop" }));
      }
      return consequences.map(({ name }) => name);
    },
  };
}

const TODO = { "todo/todo.container": container("Volume=./data:/data"), "todo/data/rows": "stale" };

it.each(["running", "destroyed"])(
  "keeps the data of a %s unit whose directory is renamed",
  async (phase) => {
    const { deploy, write, local, state } = remoteFolder(TODO);
    await deploy();
    write("rows", "new");
    if (phase === "destroyed") state.units = [];
    fs.renameSync(local("todo"), local("tasks"));

    expect([await deploy(), await deploy()]).toEqual([[], []]);
    expect(state.volumes).toHaveLength(1);
    expect(state.units[0].content).toContain(state.volumes[0].name);
  },
);

it("asks before a unit that is renamed with its directory starts on the stale files", async () => {
  const { deploy, write, local } = remoteFolder({ ...TODO, "web.container": container() });
  await deploy();
  write("rows", "new");
  fs.renameSync(local("todo"), local("tasks"));
  fs.renameSync(local("tasks/todo.container"), local("tasks/tasks.container"));
  expect(await deploy({ accept: true })).toEqual(["abandoned-data:./tasks/data"]);
  expect(await deploy()).toEqual([]);
});

it("refuses an edit or a deletion in a pinned path once, and nothing that is no edit", async () => {
  const { deploy, write, local } = remoteFolder({ ...TODO, "todo/data/app.ini": "1" });
  await deploy();
  write("rows", "new");
  fs.utimesSync(local("todo/data/rows"), LATER, LATER);
  expect(await deploy()).toEqual([]);

  fs.writeFileSync(local("todo/data/app.ini"), "2");
  const refusal = ["unapplied-edit:./todo/data"];
  expect([await deploy(), await deploy({ accept: true }), await deploy()]).toEqual([
    refusal,
    refusal,
    [],
  ]);
  fs.rmSync(local("todo/data/app.ini"));
  expect(await deploy()).toEqual(refusal);
  fs.rmSync(local("todo/data"), { recursive: true });
  expect(await deploy()).toEqual([]);
});

it("finds an edit of a copy that an earlier release has made, and takes no new checkout for one", async () => {
  const { deploy, write, local, state } = remoteFolder({ ...TODO, "todo/data/app.ini": "1" });
  await deploy();
  const withoutRecord = (text: string) => {
    state.configs.delete(`compose.${state.volumes[0].name}`);
    fs.writeFileSync(local("todo/data/app.ini"), text);
    for (const name of ["rows", "app.ini"]) fs.utimesSync(local(`todo/data/${name}`), LATER, LATER);
    return deploy();
  };
  state.volumes[0].id = (Date.now() + 1_000).toString(36).padStart(10, "0");
  write("rows", "new");
  expect([await withoutRecord("1"), await withoutRecord("2")]).toEqual([
    [],
    ["unapplied-edit:./todo/data"],
  ]);
});

it("replaces a shared upload, unless only its volume has a container's file", async () => {
  const { deploy, write, local } = remoteFolder({
    "php.container": container("Volume=./html:/www"),
    "web.container": container("Volume=./html:/www:ro"),
    "html/index.html": "1",
  });
  await deploy();
  fs.writeFileSync(local("html/index.html"), "2");
  expect(await deploy()).toEqual([]);

  write("photo", "p");
  expect(await deploy()).toEqual([]);
  fs.writeFileSync(local("html/index.html"), "3");
  expect(await deploy()).toEqual(["abandoned-data:./html"]);
  fs.writeFileSync(local("html/photo"), "p");
  expect(await deploy()).toEqual([]);
});
