import type { Logger } from "pino";
import { type CommitContext, type ControllerWrite, commit } from "../../engine/commit.js";
import { NodeError } from "../../errors.js";
import { CURRENT_DATA } from "../../state/kinds/data-version.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { LATEST, storedFormat } from "../updates/index.js";
import { batches } from "./batches.js";
import type { Change, Edit, Migration } from "./migration.js";
import { dataVersionOf, dueMigrations, type NumberedMigration, obstaclesOf } from "./plan.js";
import { migrationSource } from "./source.js";
import { upgradeChanges } from "./upgrades.js";

/** The passes over the data after which a migration that still finds changes has failed. */
const PASSES_MAX = 10;

const UNVERSIONED: Records["dataVersion"] = { version: 0, needsFormat: 1 };

/** The parts of the daemon that a {@link MigrationRun} uses. */
export interface RunOptions extends CommitContext {
  readonly view: ClusterView;
  readonly migrations: readonly Migration[];
  /** Saves the store durably, and returns the file. `isResumed` says that it is partly migrated. */
  readonly backUp: (isResumed: boolean) => Promise<string>;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

/** Runs the due migrations in one term of a leader. It keeps no progress but the data itself. */
export class MigrationRun {
  readonly leadership: number;
  readonly #options: RunOptions;
  #hasBackup = false;

  constructor(leadership: number, options: RunOptions) {
    this.leadership = leadership;
    this.#options = options;
  }

  /**
   * Resolves to true once the data needs no migration, and to false if one must wait or the term has
   * ended. After a rejection it may be called again, and then takes no second backup.
   */
  async complete(): Promise<boolean> {
    const { view, migrations } = this.#options;
    for (const migration of dueMigrations(migrations, dataVersionOf(view))) {
      if (!(await this.#migrate(migration))) return false;
    }
    return true;
  }

  /** Passes over the data until it needs no change, and then records the version. */
  async #migrate(migration: NumberedMigration): Promise<boolean> {
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      if (!this.#mayRun(migration)) return false;
      let isUnchanged = true;
      for await (const edits of batches(this.#changes(migration))) {
        isUnchanged = false;
        await this.#backUpOnce();
        if (!this.#mayRun(migration)) return false;
        // The next pass finds the changes of a batch that was refused.
        await this.#write(migration, { ...this.#record(), isUnfinished: true }, edits);
      }
      if (isUnchanged && this.#mayRun(migration) && (await this.#conclude(migration))) return true;
    }
    throw new NodeError("failed", `cannot ${migration.task}: the records keep changing`);
  }

  async *#changes(migration: Migration): AsyncGenerator<Change> {
    const { store, keys, signal } = this.#options;
    const source = migrationSource(store, keys, signal);
    yield* upgradeChanges(migration, source);
    yield* migration.changes?.(source) ?? [];
  }

  #mayRun(migration: NumberedMigration): boolean {
    const { view, signal } = this.#options;
    return (
      !signal.aborted &&
      view.engine?.createRevision === this.leadership &&
      !view.isUnreadable("dataVersion", CURRENT_DATA) &&
      obstaclesOf(migration, view).length === 0
    );
  }

  async #backUpOnce(): Promise<void> {
    if (this.#hasBackup) return;
    const { backUp, log } = this.#options;
    const file = await backUp(this.#record().isUnfinished === true);
    this.#hasBackup = true;
    log.info({ file }, "saved the store before migrating its data");
  }

  /** Records that a migration has completed. Resolves to false if the write was refused. */
  async #conclude(migration: NumberedMigration): Promise<boolean> {
    const { migrations, log } = this.#options;
    const { isUnfinished = false, ...record } = this.#record();
    const isLast = migration.number === migrations.length;
    // A repetition lowers no version, such as that of a newer release.
    if (record.version >= migration.number && !(isUnfinished && isLast)) return true;

    const version = Math.max(record.version, migration.number);
    const next = { ...record, version, ...(isUnfinished && !isLast && { isUnfinished }) };
    const isWritten = await this.#write(migration, next, []);
    if (isWritten && isLast) log.info({ version }, "the stored data is up to date");
    return isWritten;
  }

  /** Writes edits together with the version's record, which has the migration's format from then on. */
  async #write(
    { format = 1 }: Migration,
    record: Records["dataVersion"],
    edits: readonly Edit[],
  ): Promise<boolean> {
    const { keys, view } = this.#options;
    const needsFormat = Math.max(record.needsFormat, format);
    const raise = needsFormat > record.needsFormat ? this.#raiseFormat(format) : undefined;
    const compare = [
      view.lookup("dataVersion", CURRENT_DATA).unchanged,
      ...edits.map(({ key, modRevision }) => unchanged(key, modRevision)),
      ...(raise?.compare ?? []),
    ];
    const success = [
      putOp(
        keys.of("dataVersion", CURRENT_DATA),
        encodeRecord("dataVersion", { ...record, needsFormat }),
      ),
      ...edits.flatMap((edit) => {
        if (edit.type === "keep") return [];
        return edit.type === "put" ? putOp(edit.key, edit.value) : deleteOp(edit.key);
      }),
      ...(raise?.success ?? []),
    ];
    return (await commit(this.#options, this.leadership, { compare, success })).succeeded;
  }

  /**
   * Makes `update start` and `update rollback` refuse the releases that cannot read a format. It fails if a
   * machine or an update has appeared that the view lacks.
   */
  #raiseFormat(format: number): ControllerWrite {
    const { keys, view } = this.#options;
    const usable = Math.max(storedFormat(view), format);
    return {
      compare: view.noneNewer("machine", "update", "storedFormat"),
      success: [putOp(keys.of("storedFormat", LATEST), encodeRecord("storedFormat", { usable }))],
    };
  }

  #record(): Records["dataVersion"] {
    return this.#options.view.records.dataVersion.get(CURRENT_DATA)?.value ?? UNVERSIONED;
  }
}
