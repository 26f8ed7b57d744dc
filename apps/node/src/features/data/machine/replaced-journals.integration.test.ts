import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { CheckpointDisk } from "./checkpoint-disk.js";
import { STAGED } from "./marks.js";
import { Sessions } from "./sessions.js";

const ID = "0000000000aaaaaa";
const RESTORE = { restore: { holder: "restore", spared: [] } };
const LEAVE_LOG = "printf '\\067\\177\\006\\202' | tee layer/app.db-wal >layer/app.db-shm";
const { signal } = new AbortController();

/** Commits the replacement of a database file whose killed container has left its log. */
async function commit(content: string, more = {}) {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/flotilla-journals-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (text) => execFileSync("sh", ["-ec", text], { cwd: root, encoding: "utf8" }).trim();
  const path = `${root}/app.db`;
  sh(`mkdir layer node; printf old >app.db; ${LEAVE_LOG}`);
  writeFileSync(path + STAGED + ID, content);

  const cluster = await startBackupState();
  await cluster.unit("app", `Volume=${path}:/app.db`);
  const part = { name: path, path, machine: "m2", method: "copy", pause: "stop" };
  const record = {
    project: "",
    projectCreatedAt: 0,
    deployment: "",
    term: 1,
    state: "ready",
    at: 1,
    pausedMs: 0,
    parts: [],
    staged: { from: ID, targets: [{ source: part, name: path, inPlace: part }], committed: true },
    ...more,
  };
  await cluster.put("checkpoint", ID, record);

  const log = { info: vi.fn(), warn: vi.fn() };
  const sessions = new Sessions({
    ...cluster,
    log,
    machineId: "m2",
    writerStops: { block: () => {} },
    disk: new CheckpointDisk({ disk: { pool: {} } }, `${root}/node`, () => []),
    layerOf: () => `${root}/layer`,
    closing: signal,
  });
  const settle = (changes = {}) => sessions.run("settle", ID, { ...record, ...changes }, signal);
  return { cluster, log, part, path, sh, settle };
}

it.for(["new", "old"])(
  "keeps the log with the replaced file if a restore brings %s content",
  async (content) => {
    const { path, sh, settle } = await commit(content, RESTORE);
    const kept = `${path}.before-restore-${ID}`;
    for (const report of [await settle(), await settle()]) {
      expect(report.earlier).toEqual({ [path]: [kept] });
    }
    expect([sh("ls layer"), sh("cat app.db"), sh(`cat ${kept}`)]).toEqual(["", content, "old"]);
    expect(sh(`echo ${kept}-*`)).toBe(`${kept}-shm ${kept}-wal`);
  },
);

it("moves the log aside in a rollback, but not the next one at a late request", async () => {
  const { cluster, log, sh, settle } = await commit("new");
  await settle();
  expect(sh("ls layer")).toBe("");
  expect(sh(`ls node/replaced-journals/${ID}/*/app.service`)).toBe("app.db-shm\napp.db-wal");
  expect(log.warn.mock.lastCall[0].path).toBe(sh(`realpath node/replaced-journals/${ID}/*`));

  await cluster.remove("checkpoint", ID);
  sh(LEAVE_LOG);
  await settle();
  expect(sh("ls layer")).toBe("app.db-shm\napp.db-wal");
});

it("deletes a rollback's log with the checkpoint of the replaced file, and no sooner", async () => {
  const { part, sh, settle } = await commit("new");
  const discarded = { state: "discarded", parts: [part] };
  await settle();
  await settle(discarded);
  expect(sh("ls node/replaced-journals")).toBe(ID);

  await settle({ ...discarded, staged: undefined });
  expect(sh("ls node/replaced-journals")).toBe("");
});
