import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { modelOf } from "../../../state/ties.js";
import { listItems } from "../items.js";
import { LocalCopies } from "./local-copies.js";
import { Saver } from "./saver.js";

const nothing = async () => {};

/** A machine whose unit `db` writes to the volume `data`. `steps` lists the calls that a backup makes. */
async function start() {
  const cluster = await startBackupState();
  await cluster.unit("db", "Volume=data:/data");
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-saver-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const source = join(root, "data");
  writeFileSync(source, "rows");
  const steps: string[] = [];
  const step = (name: string, result?: unknown) => async () => {
    steps.push(name);
    return result;
  };
  const parts = {
    ...cluster,
    directory: { path: join(root, "node") },
    supervisor: { list: () => [], status: () => undefined },
    holds: {
      running: (matches) => [modelOf("db.service", cluster.view, cluster.models)].filter(matches),
      block: () => ({ [Symbol.dispose]: () => {} }),
      spawned: nothing,
      hold: step("stop", { units: [], since: 0, [Symbol.dispose]: () => steps.push("start") }),
    },
    data: {
      sessions: { isInstalling: () => false },
      flusher: { mustStop: async () => false, flush: step("flush") },
    },
    volumes: {
      local: { recordOf: () => ({}), expect: async () => source },
      pool: { holds: () => true, unshippable: () => [], pathOf: () => source, delete: nothing },
      capture: step("snapshot", [{ name: "data" }]),
      freeze: step("freeze", { thaw: step("thaw", 1) }),
    },
  };
  const restic = {
    scratch: root,
    location: join(root, "repository"),
    async run(_args, { read }) {
      steps.push("upload");
      await read(Readable.from('{"snapshot_id":"1"}\n'), nothing);
      return { status: 0, errors: [] };
    },
  };
  const job = { signal: new AbortController().signal, report: nothing };
  const save = (method: string) => {
    const items = listItems(cluster).map((item) => ({ ...item, method }));
    return new Saver(parts, restic, { tags: {}, items, parents: {} }, job).run();
  };
  return { cluster, steps, save };
}

it("has writers save the data in their memory before it takes a snapshot", async () => {
  const { steps, save } = await start();
  await save("snapshot");
  expect(steps).toEqual(["flush", "snapshot", "upload"]);
});

it("thaws the writers and fails if the last step of a local copy takes 15 minutes", async () => {
  const { steps, save } = await start();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldClearNativeTimers: true });
  onTestFinished(() => void vi.useRealTimers());
  const { copyLast } = LocalCopies.prototype;
  using _slow = vi.spyOn(LocalCopies.prototype, "copyLast").mockImplementation(function (limit) {
    const copying = copyLast.call(this, limit);
    vi.advanceTimersByTime(15 * 60_000);
    return copying;
  });
  expect(await save("freeze")).toMatchObject([
    { error: expect.stringContaining("paused for more than 15 minutes") },
  ]);
  expect(steps).toEqual(["flush", "freeze", "thaw"]);
});

it("stops the writer of a single database file, although the manager has asked for a freeze", async () => {
  const { cluster, steps, save } = await start();
  const databaseFiles = [{ unit: "db.service", name: "data/content" }];
  await cluster.put("dataPlaces", "m2", { links: {}, moved: [], databaseFiles });
  await save("freeze");
  expect(steps).toEqual(["flush", "upload", "stop", "upload", "start"]);
});
