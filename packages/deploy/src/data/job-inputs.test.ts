import { chmodSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readJobFiles } from "./job-inputs.js";

const LONG_AGO = 1_700_000_000;

/** Writes a file with an old modification time, as `rsync -a` does. */
const synced = (name: string) => (root: string) => {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  writeFileSync(join(root, name), "new");
  utimesSync(join(root, name), LONG_AGO, LONG_AGO);
};

/** `migrate` mounts ./db, and completes with db/1.sql. `change` comes after its start. */
async function isDue({ change, migrate = { db: "rw" }, web = {}, job = {}, unit = {} }) {
  const root = mkdtempSync(join(tmpdir(), "job-inputs-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "db/out"), { recursive: true });
  writeFileSync(join(root, "db/1.sql"), "");
  const mounts = (paths) => ({
    volumes: Object.entries(paths).map(([path, access]) => ({
      ...(access === "volume"
        ? { type: "volume", source: "bound" }
        : { type: "bind", source: join(root, path) }),
      read_only: access === "ro",
    })),
  });
  const name = "a-migrate@1.service";
  const read = async (units) => {
    const all = await readJobFiles({
      project: {
        services: { migrate: mounts(migrate), web: mounts(web) },
        volumes: { bound: { driver_opts: { o: "bind", device: join(root, "db/data") } } },
      },
      services: [{ service: "migrate", mode: "job", instances: [name], ...job }],
      binds: Object.keys(migrate).map((path) => ({
        source: join(root, path),
        services: ["migrate"],
      })),
      units,
    });
    return all.get("migrate");
  };
  const run = { type: "succeeded", as: "job", inputs: { files: (await read([]))?.digest } };
  change(root);
  return (await read([{ name, run, ...unit }]))?.haveChanged ?? false;
}

const migration = synced("db/migrations/2.sql");

it.each([
  ["a new migration that has its own time", { change: migration }],
  ["an edit", { change: synced("db/1.sql") }],
  ["a deletion", { change: (root) => rmSync(join(root, "db/1.sql")) }],
  ["a new file in a path that a service mounts too", { change: migration, web: { db: "rw" } }],
  ["a new file inside a service's source", { change: migration, web: { ".": "rw" } }],
  ["a new file beside a service's data", { change: migration, web: { "db/data": "rw" } }],
  ["a new file in a read-only mount", { change: migration, migrate: { db: "ro" } }],
  [
    "a run whose files were not recorded",
    { change: () => {}, unit: { run: { type: "succeeded", as: "job" } } },
  ],
])("runs a completed job again after %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(true);
});

it.each([
  ["a new mode", { change: (root) => chmodSync(join(root, "db/1.sql"), 0o600) }],
  ["a new mount point", { change: (root) => mkdirSync(join(root, "db/cache")) }],
  ["a fetch", { change: synced("db/.git/FETCH_HEAD") }],
  ["data in an inner path", { change: synced("db/data/rows"), web: { "db/data": "rw" } }],
  ["data that driver_opts bind", { change: synced("db/data/rows"), web: { "db/data": "volume" } }],
  ["a new file if it has a schedule", { change: migration, job: { timer: {} } }],
  ["a new file if it has not completed", { change: migration, unit: { run: { type: "running" } } }],
])("does not run a job again for %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(false);
});
