/** Applies the migrations of single records: to what a view reads, and to the store. */
import type { RecordKind } from "../../state/kinds/kind.js";
import { BASE_KINDS, encodeRecord, type Records } from "../../state/records.js";
import type { Change, Migration, MigrationSource } from "./migration.js";

type Upgrade = NonNullable<RecordKind["upgrade"]>;

/** Returns the features' kinds, and any of the core's that have upgrades, with their `upgrade`. */
export function withUpgrades(
  featureKinds: Readonly<Record<string, RecordKind>>,
  migrations: readonly Migration[],
): Record<string, RecordKind> {
  const kinds = { ...featureKinds };
  for (const [name, next] of migrations.flatMap(upgradesOf)) {
    const kind: RecordKind = kinds[name] ?? BASE_KINDS[name as keyof typeof BASE_KINDS];
    const upgrade: Upgrade = (record, id) => next(kind.upgrade?.(record, id) ?? record, id);
    kinds[name] = { ...kind, upgrade };
  }
  return kinds;
}

/** Yields the changes that store the results of a migration's upgrades. */
export async function* upgradeChanges(
  migration: Migration,
  source: MigrationSource,
): AsyncGenerator<Change> {
  for (const [kind, upgrade] of upgradesOf(migration)) {
    for await (const { key, name, modRevision, value } of source.records(kind)) {
      const next = upgrade(value, name) as typeof value;
      if (next !== value)
        yield [{ type: "put", key, modRevision, value: encodeRecord(kind, next) }];
    }
  }
}

function upgradesOf({ upgrades = {} }: Migration): [keyof Records, Upgrade][] {
  return Object.entries(upgrades) as [keyof Records, Upgrade][];
}
