import { isDeepStrictEqual } from "node:util";
import { RECORD_BYTES_MAX } from "@flotilla/internal";
import { encodeRecord } from "../../../state/records.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { type ImportSource, loadDeclaration, type Reading } from "./read.js";
import { withoutRecordSettings, withRecordSettings } from "./record-settings.js";
import type { Declaration } from "./records.js";

/** The parts of the daemon that {@link declarationWrite} uses. */
export interface WriteSource extends ImportSource, Pick<FeatureContext, "keys"> {}

/**
 * Returns the conditions and writes that store the result of `change`. There are no writes if nothing differs.
 *
 * A record that this release cannot read is left alone, and one that is too large is dropped. Readers
 * then import the project each time, with the settings that the project's own record keeps.
 */
export async function declarationWrite(
  project: string,
  change: (reading: Reading) => Declaration,
  source: WriteSource,
): Promise<GuardedWrite> {
  const { view, keys } = source;
  const [key, projectKey] = [keys.of("declaration", project), keys.of("project", project)];
  const [stored, owner] = [
    view.records.declaration.get(project),
    view.records.project.get(project),
  ];
  if (owner === undefined) return { compare: [], success: [] };
  const next = change(await loadDeclaration(project, source));
  const { createdAt, revision = 0 } = owner.value;
  const value = encodeRecord("declaration", { ...next, createdAt, revision });
  const isUnreadable = view.isUnreadable("declaration", project);
  const isStored = !isUnreadable && Buffer.byteLength(value) <= RECORD_BYTES_MAX;
  const isSame = isDeepStrictEqual(JSON.parse(value), stored?.value);
  let record = owner.value;
  if (!isStored) record = withRecordSettings(record, next);
  else if (!isSame) record = withoutRecordSettings(record);
  return {
    compare: [
      unchanged(projectKey, owner.modRevision),
      ...(isUnreadable ? [] : [unchanged(key, stored?.modRevision ?? 0)]),
    ],
    success: [
      ...(isStored && !isSame ? [putOp(key, value)] : []),
      ...(!isStored && stored ? [deleteOp(key)] : []),
      ...(record === owner.value ? [] : [putOp(projectKey, encodeRecord("project", record))]),
    ],
  };
}
