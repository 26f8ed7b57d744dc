/** Decides which migrations are due, and what they wait for. */
import { CURRENT_DATA } from "../../state/kinds/data-version.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isBusy, isInProgress, latestUpdate } from "../updates/index.js";
import type { Migration } from "./migration.js";

/** A migration, and the data version that it leads to. */
export interface NumberedMigration extends Migration {
  readonly number: number;
}

/** A machine that keeps a migration from running. */
export interface Obstacle {
  readonly machine: string;
  /** A machine that is `down` or `updating` may return with any release. */
  readonly cause: "old" | "down" | "updating";
}

/** Returns the number of the last migration that has completed. */
export function dataVersionOf(view: ClusterView): number {
  return view.records.dataVersion.get(CURRENT_DATA)?.value.version ?? 0;
}

/**
 * Returns the migrations to run on data of a version. That includes the completed ones since the last new
 * format: a release without them may have run since, and leaves no trace of that but its records.
 */
export function dueMigrations(all: readonly Migration[], version: number): NumberedMigration[] {
  const final = all.slice(0, version).findLastIndex(({ format }) => format !== undefined);
  return all.map((migration, index) => ({ ...migration, number: index + 1 })).slice(final + 1);
}

/** Returns the machines that a migration waits for. Workers matter only if they would misread its results. */
export function obstaclesOf({ number, format }: NumberedMigration, view: ClusterView): Obstacle[] {
  const { machines, records } = view;
  const changesFormat = format !== undefined;
  // Such an update may be a rollback, which was checked against the present format.
  const awaitsUpdate = changesFormat && isInProgress(latestUpdate(view));
  const ids = new Set([...machines.keys(), ...records.member.keys(), ...records.roster.keys()]);
  for (const { name } of view.unreadableRecords("machine", "member", "roster")) ids.add(name);

  return [...ids].flatMap((id): Obstacle[] => {
    const member = records.member.get(id)?.value;
    const record = machines.get(id)?.value;
    // Without the built-in CA, every machine may write any record.
    const isWorker = member?.role === "worker" && (record === undefined || record.worker === true);
    if (member?.removed || (isWorker && !changesFormat)) return [];

    const machine = nameOfMachine(view, id);
    if (record === undefined) return [{ machine, cause: "down" }];
    const report = records.updateReport.get(id)?.value;
    if (awaitsUpdate || isBusy({ id, name: machine, record, report })) {
      return [{ machine, cause: "updating" }];
    }
    return (record.dataVersion ?? 0) < number ? [{ machine, cause: "old" }] : [];
  });
}
