import { onTestFinished } from "vitest";
import { Operations } from "../../src/features/backups/controller/operations.js";
import { restoreSnapshots } from "../../src/features/backups/controller/restore.js";
import { saveItems } from "../../src/features/backups/controller/save-items.js";
import { listItems } from "../../src/features/backups/items.js";
import { replaceData } from "../../src/features/data/controller/replace-data.js";
import { modelOf, tieOf } from "../../src/state/placement/ties.js";
import { SETTINGS } from "../support/backup-state.js";
import { startShop } from "./world.js";

/** Adds the managers' part of backups and restores to a world. `onTask` stands for the machines. */
export async function withBackups(world) {
  await world.put("backupSettings", "cluster", SETTINGS);
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  const context = { ...world, projects: world, closing: closing.signal };
  const operations = new Operations(context);

  function directorFor(onTask, ask = async () => ({})) {
    async function runTask(machine, type, task, job) {
      const aborted = new Promise((_, reject) => {
        job.signal.addEventListener("abort", () => reject(job.signal.reason));
      });
      const answered = (async () => onTask(type, task, machine, job))();
      await Promise.race([answered, aborted]);
      if (type === "draft") return { stops: true, snapshots: {} };
      return type === "save"
        ? task.items.map(({ key }) => ({ key, snapshot: key, bytes: 1 }))
        : null;
    }
    const data = { replace: (replacement) => replaceData({ ...context, ask }, replacement) };
    return { ...context, operations, runTask, data };
  }

  return {
    context,
    /** Saves the items with these names, and resolves to their outcomes. */
    backUp(names: string[], onTask, report = async (_event) => {}) {
      const items = listItems(context).filter(({ name }) => names.includes(name));
      const intent = { type: "backup", credentials: "1", machines: [], results: [] };
      return operations.run(intent, report, (operation) =>
        saveItems(directorFor(onTask), { tags: {}, items, parents: new Map() }, operation),
      );
    },
    restore(onTask, ask?, recorded?) {
      const snapshots = listItems(context).map(({ key, type, name }) => {
        return {
          id: key,
          item: key,
          backup: "1",
          time: 1,
          format: "2",
          project: "shop",
          [type]: name,
        };
      });
      return restoreSnapshots(
        directorFor(onTask, ask),
        // Only the restore of a single file reads the repository here.
        undefined,
        snapshots,
        snapshots,
        { project: "shop" },
        async () => {},
        recorded,
      );
    },
  };
}

/** Returns a shop with backups. It plays the engine, which takes tied units off their machines. */
export async function startRestore() {
  const world = await startShop();
  const { view } = world;
  const { context, restore } = await withBackups(world);
  const tied = () =>
    [...view.units.keys()].filter((unit) => {
      const model = modelOf(unit, view, world.models);
      return model && tieOf(model, view)?.reason.includes("restored");
    });
  const stop = view.onChange(() => {
    for (const unit of tied().filter((one) => view.schedule.has(one))) {
      void world.remove("schedule", unit).then(() => world.remove("state", `${unit}/m1`));
    }
  });
  const homes = () =>
    [...view.records.volume.values()].map(({ value, modRevision }) => [value.id, modRevision]);
  return { ...world, context, tied, homes, restore: (...edges) => restore(...edges).finally(stop) };
}
