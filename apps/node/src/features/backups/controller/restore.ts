import type { PostBackupRestore, RestoredData } from "@flotilla/client";
import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp } from "../../../state/registry.js";
import { nameOfMachine } from "../../../state/roster.js";
import { listVolumes, runMove } from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import { openRestic } from "../credentials.js";
import { listItems, pathKey } from "../items.js";
import type { Restic } from "../restic/restic.js";
import {
  findBackup,
  listSnapshots,
  newestByItem,
  type Snapshot,
  withoutIncomplete,
} from "../restic/snapshots.js";
import { resultOf } from "../schedule.js";
import { requireSettings } from "../settings.js";
import { type Director, incompleteSnapshots } from "./director.js";
import { planRestore, unitsOf } from "./plan-restore.js";

/** Returns the newest good snapshot of each item of this cluster, or those as of a backup. */
export async function restorable(
  { view, config }: BackupContext,
  restic: Restic,
  backup: string | undefined,
  signal: AbortSignal,
): Promise<Snapshot[]> {
  const all = withoutIncomplete(await listSnapshots(restic, signal), incompleteSnapshots(view));
  const { lineage } = requireSettings(view);
  const now = { cluster: config["cluster-id"], lineage, time: Number.POSITIVE_INFINITY };
  return [...newestByItem(all, backup === undefined ? now : findBackup(all, backup)).values()];
}

/** Restores a volume or a project. Units are stopped only once all of the data has arrived. */
export async function restore(
  director: Director,
  request: PostBackupRestore,
  report: Report,
): Promise<RestoredData[]> {
  const { view, operations, projects, closing } = director;
  const { credentials } = requireSettings(view);
  await using restic = await openRestic(director, credentials, "owner", closing);
  const snapshots = await restorable(director, restic, request.backup, closing);
  const { steps, warnings } = planRestore(director, listItems(director), snapshots, request);
  for (const text of warnings) await report({ type: "warning", text });
  const machines = [...new Set(steps.map(({ machine }) => machine))];
  const intent = { type: "restore", credentials, machines, results: [] };
  return await operations.run(intent, report, async (operation) => {
    const restored: RestoredData[] = [];
    for (const step of steps) {
      const { type, name, machine, snapshot } = step;
      const machineName = nameOfMachine(view, machine);
      await report({ type: "status", text: `restoring ${name} on ${machineName}` });
      if (request.project !== undefined && type === "volume" && !step.owner) {
        // A deleted volume becomes the project's again. Otherwise the next deployment adopts it.
        await projects.ownership
          .claim(request.as ?? request.project, type, name)
          .catch(() => undefined);
      }
      const aside = await director.runTask(machine, "restore", step, operation).catch((cause) => {
        const { message, hint } = toJobError(cause);
        throw new NodeError("failed", `cannot restore ${name}: ${message}`, {
          ...(hint && { hint }),
        });
      });
      if (type === "path" && step.item?.machine !== machine) {
        // Until its next backup, this snapshot is all that the path has if that machine is lost too.
        const key = director.keys.of("backupResult", pathKey(machine, name));
        await operation.commit([putOp(key, encodeRecord("backupResult", resultOf(snapshot)))]);
      }
      const replaced =
        aside ?? (step.item && type === "volume" ? `an orphaned copy of ${name}` : undefined);
      const { backup, time } = snapshot;
      restored.push({ type, name, machineName, backup, time, ...(replaced && { replaced }) });
    }
    await view.refresh();
    for (const to of machines) {
      const own = steps.filter(({ machine }) => machine === to);
      // Without `previous`, the move discards nothing.
      const volumes = own
        .filter(({ type }) => type === "volume")
        .map(({ name, id, owner }) => ({
          name,
          id,
          fetch: false,
          ...(owner && { owner }),
        }));
      await runMove(
        director,
        () => ({ to, units: unitsOf(director, own), volumes }),
        operation.signal,
      );
    }
    const copies = listVolumes(director).filter(({ state }) => state === "orphaned");
    return restored.map((one, i) => {
      const orphan = copies.find(({ name, id }) => name === one.name && id === steps[i]?.item?.id);
      const force = orphan?.machineUp ? "" : "--force ";
      return orphan
        ? { ...one, removal: `flotilla volume rm ${force}${orphan.name}@${orphan.id}` }
        : one;
    });
  });
}
