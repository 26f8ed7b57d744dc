/**
 * The settings in a project's own record, `services` and `checkpointPolicy`. They are written only for a
 * project whose declaration cannot be stored.
 *
 * Releases before declarations kept all settings there, and 0.7.0 keeps a copy. So a value that differs
 * from the stored declaration's is newer, and every write of the declaration must delete the copy.
 */
import { isDeepStrictEqual } from "node:util";
import type { ProjectRecord } from "../records.js";
import { type Declaration, deployedUnit } from "./records.js";
import { isSamePolicy, settingsOf } from "./settings.js";

/**
 * Returns a project's record with the settings of a declaration, or the same record if it has them.
 * Those of a pending deployment apply at once, because nothing else keeps them until its success.
 */
export function withRecordSettings(
  record: ProjectRecord,
  { applied, pending }: Declaration,
): ProjectRecord {
  const settings = settingsOf(applied);
  const services = { ...settings.services, ...pending?.settings };
  const checkpointPolicy = { exclude: [], ...(pending?.checkpoints ?? settings.checkpoints) };
  const isSame =
    isSamePolicy(record.checkpointPolicy, checkpointPolicy) &&
    isDeepStrictEqual(record.services ?? {}, services);
  return isSame ? record : { ...record, services, checkpointPolicy };
}

/** Takes over the settings in a project's record that were not written for the `stored` declaration. */
export function importRecordSettings(
  known: Declaration,
  { services: theirs = {}, checkpointPolicy }: ProjectRecord,
  stored: Declaration,
): Declaration {
  const ours = settingsOf(stored.applied);
  const services = known.applied.services.map((one) => {
    const unit = deployedUnit(one);
    const settings = theirs[unit];
    return settings && !isDeepStrictEqual(settings, ours.services[unit])
      ? { ...one, settings }
      : one;
  });
  const isTheirs = checkpointPolicy && !isSamePolicy(checkpointPolicy, ours.checkpoints);
  const checkpoints = isTheirs ? checkpointPolicy : known.applied.checkpoints;
  return { ...known, applied: { ...known.applied, services, checkpoints } };
}

/** Returns a project's record without settings, or the same record if it has none. */
export function withoutRecordSettings(record: ProjectRecord): ProjectRecord {
  const { services, checkpointPolicy, ...rest } = record;
  return services === undefined && checkpointPolicy === undefined ? record : rest;
}
