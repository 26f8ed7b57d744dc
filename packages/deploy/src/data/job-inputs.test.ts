import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readJobFiles } from "./job-inputs.js";

const LONG_AGO = 1_700_000_000;

/** Writes a file with an old modification time, as `rsync -a` does. */
const synced = (name: string) => (root: string) => {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  writeFileSync(join(root, name), "new");
  utimesSync(join(root, name), LONG_AGO, LONG_AGO);
};

/** Reads the file system's clock, which is coarser than the process's. */
function fileTime(root: string): number {
  writeFileSync(join(root, "clock"), "tick");
  return Math.floor(statSync(join(root, "clock")).ctimeMs);
}

/** `migrate` mounts ./db, and completes with db/1.sql. By default, `change` comes after its end. */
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
  const startedAt = fileTime(root);
  await vi.waitUntil(() => fileTime(root) > startedAt, { interval: 1 });
  change(root);
  return (
    (await read([{ name, run, startedAt, finishedAt: startedAt, ...unit }]))?.haveChanged ?? false
  );
}

const migration = synced("db/migrations/2.sql");
const HOUR_MS = 3_600_000;
/** The job's times, if the change comes during its run or before it. */
const DURING = { finishedAt: Date.now() + HOUR_MS };
const BEFORE = { startedAt: Date.now() + HOUR_MS, finishedAt: Date.now() + 2 * HOUR_MS };
const READ_ONLY = { db: "ro" };

it.each([
  ["a new migration that has its own time", { change: migration }],
  ["an edit", { change: synced("db/1.sql") }],
  ["a deletion", { change: (root) => rmSync(join(root, "db/1.sql")) }],
  ["a new file in a path that a service mounts too", { change: migration, web: { db: "rw" } }],
  ["a new file inside a service's source", { change: migration, web: { ".": "rw" } }],
  ["a new file beside a service's data", { change: migration, web: { "db/data": "rw" } }],
  ["a new file if nothing was recorded", { change: migration, unit: { run: undefined } }],
  [
    "a new file in a read-only mount during its run",
    { change: migration, migrate: READ_ONLY, unit: DURING },
  ],
  [
    "a deletion in a read-only mount during its run",
    { change: (root) => rmSync(join(root, "db/1.sql")), migrate: READ_ONLY, unit: DURING },
  ],
  [
    "a new file in a read-only part of a writable mount during its run",
    { change: migration, migrate: { db: "rw", "db/migrations": "ro" }, unit: DURING },
  ],
])("runs a completed job again after %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(true);
});

it.each([
  ["its own output", { change: migration, unit: DURING }],
  [
    "its own output in a writable part of a read-only mount",
    { change: synced("db/out/log"), migrate: { db: "ro", "db/out": "rw" }, unit: DURING },
  ],
  [
    "a file that an earlier job has written before its start",
    { change: migration, migrate: READ_ONLY, unit: BEFORE },
  ],
  ["a new mode", { change: (root) => chmodSync(join(root, "db/1.sql"), 0o600) }],
  ["a new mount point", { change: (root) => mkdirSync(join(root, "db/cache")) }],
  ["a fetch", { change: synced("db/.git/FETCH_HEAD") }],
  ["data in an inner path", { change: synced("db/data/rows"), web: { "db/data": "rw" } }],
  ["data that driver_opts bind", { change: synced("db/data/rows"), web: { "db/data": "volume" } }],
  ["a new file if it has a schedule", { change: migration, job: { timer: {} } }],
  ["a new file if it has not completed", { change: migration, unit: { finishedAt: undefined } }],
])("does not run a job again for %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(false);
});
