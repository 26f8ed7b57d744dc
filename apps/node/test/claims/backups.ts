import { onTestFinished } from "vitest";
import { Operations } from "../../src/features/backups/controller/operations.js";
import { restoreSnapshots } from "../../src/features/backups/controller/restore.js";
import { saveItems } from "../../src/features/backups/controller/save-items.js";
import { listItems } from "../../src/features/backups/items.js";
import { replaceData } from "../../src/features/data/controller/replace-data.js";
import { SETTINGS } from "../support/backup-state.js";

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
    /** Saves the items with these names, and resolves to their outcomes. */
    backUp(names: string[], onTask, report = async (_event) => {}) {
      const items = listItems(context).filter(({ name }) => names.includes(name));
      const intent = { type: "backup", credentials: "1", machines: [], results: [] };
      return operations.run(intent, report, (operation) =>
        saveItems(directorFor(onTask), { tags: {}, items, parents: new Map() }, operation),
      );
    },
    restore(onTask, ask?) {
      const snapshots = listItems(context).map(({ key, type, name }) => {
        return { id: key, item: key, time: 1, format: "2", project: "shop", [type]: name };
      });
      return restoreSnapshots(
        directorFor(onTask, ask),
        // Only the restore of a single file reads the repository here.
        undefined,
        snapshots,
        snapshots,
        { project: "shop" },
        async () => {},
      );
    },
  };
}
