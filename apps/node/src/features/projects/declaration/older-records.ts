/**
 * Earlier releases keep a project's settings in its own record. They are still written there, and a value
 * that differs from the declaration's shows that such a release has deployed since.
 */
import { isDeepStrictEqual } from "node:util";
import type { CheckpointPolicy } from "@flotilla/client";
import type { ProjectRecord } from "../records.js";
import { type Declaration, deployedUnit, type Pending } from "./records.js";
import { settingsOf } from "./settings.js";

/**
 * Returns a project's record with the settings of a declaration, or the same record if it has them.
 * `early` is a deployment whose settings cannot wait for its success.
 */
export function withOlderSettings(
  record: ProjectRecord,
  { applied }: Declaration,
  early?: Pending,
): ProjectRecord {
  const settings = settingsOf(applied);
  const services = { ...settings.services, ...early?.settings };
  const { keep, exclude = [], include } = early?.checkpoints ?? settings.checkpoints;
  const checkpointPolicy = { ...(keep && { keep }), exclude, ...(include && { include }) };
  const isSame =
    isSamePolicy(record.checkpointPolicy, checkpointPolicy) &&
    isDeepStrictEqual(record.services ?? {}, services);
  return isSame ? record : { ...record, services, checkpointPolicy };
}

/** Takes over the settings in a project's record that were not written for the `stored` declaration. */
export function importOlderSettings(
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

/** Tells whether two policies have the same effect. */
export function isSamePolicy(a: CheckpointPolicy = {}, b: CheckpointPolicy = {}): boolean {
  return (
    a.keep === b.keep &&
    isDeepStrictEqual(new Set(a.exclude), new Set(b.exclude)) &&
    isDeepStrictEqual(new Set(a.include), new Set(b.include))
  );
}
