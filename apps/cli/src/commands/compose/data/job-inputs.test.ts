import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { jobsWithNewFiles } from "./job-inputs.js";

const END = 1_700_000_000;

/** `migrate` mounts ./db and ended at END. The times of `files` are seconds after that. */
async function isDue({ files, web = {}, job = {}, unit = { finishedAt: END * 1000 } }) {
  const root = mkdtempSync(join(tmpdir(), "job-inputs-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, seconds] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), "");
    utimesSync(join(root, name), END + seconds, END + seconds);
  }
  const mounts = (paths) => ({
    volumes: Object.entries(paths).map(([path, access]) => ({
      type: "bind",
      source: join(root, path),
      read_only: access === "ro",
    })),
  });
  const due = await jobsWithNewFiles({
    project: { services: { migrate: mounts({ db: "rw" }), web: mounts(web) } },
    services: [{ service: "migrate", mode: "job", instances: ["a-migrate@1.service"], ...job }],
    binds: [{ source: join(root, "db"), services: ["migrate"] }],
    units: [{ name: "a-migrate@1.service", ...unit }],
  });
  return due.has("migrate");
}

it.each([
  ["a new migration", { files: { "db/migrations/1.sql": -9, "db/migrations/2.sql": 1 } }],
  ["an edit of a mounted file", { files: { db: 1 } }],
  ["a new file that another service only reads", { files: { "db/2.sql": 1 }, web: { db: "ro" } }],
  ["a new file beside a service's data", { files: { "db/2.sql": 1 }, web: { "db/data": "rw" } }],
])("runs a completed job again after %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(true);
});

it.each([
  ["its own output", { files: { "db/schema.sql": -1 } }],
  ["a missing path", { files: {} }],
  ["a fetch", { files: { "db/.git/FETCH_HEAD": 1 } }],
  ["data in the same path", { files: { "db/rows": 1 }, web: { db: "rw" } }],
  ["data in an enclosing path", { files: { "db/rows": 1 }, web: { ".": "rw" } }],
  ["data in an inner path", { files: { "db/data/rows": 1 }, web: { "db/data": "rw" } }],
  ["a new file if it has a schedule", { files: { "db/2.sql": 1 }, job: { timer: {} } }],
  ["a new file if the manager reports no time", { files: { "db/2.sql": 1 }, unit: {} }],
])("does not run a job again for %s", async (_, situation) => {
  expect(await isDue(situation)).toBe(false);
});
