import { type Diagnostic, loadUnit, parseUnitFile, type UnitModel } from "@flotilla/units";
import type { UnitJob } from "../types.js";
import { readPlacement, requestsOf } from "./placement.js";

/** The result of {@link readJob}. `job` and `unit` are absent if a diagnostic is an error. */
export interface ReadJobResult {
  readonly job?: UnitJob;
  /** The unit's model, as `loadUnit` returns it. */
  readonly unit?: UnitModel;
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * Reads a unit file as a `launched` job, with fleet's rules, the placement options and the resource
 * requests. It never throws. A template's text can be read under the name of an instance.
 *
 * The job has no `ports` and no `tie`, which depend on how the caller runs the unit. A pod's
 * requests do not include those of its containers.
 *
 * @example
 * ```ts
 * const { job } = readJob("web@1.service", "[Service]\nExecStart=/bin/web\nCPUQuota=50%\n");
 * job?.requests; // { cpu: 500 }
 * ```
 */
export function readJob(name: string, text: string): ReadJobResult {
  const file = parseUnitFile(text, { file: name });
  const loaded = loadUnit(name, file);
  const { unit } = loaded;
  if (unit === undefined) return { diagnostics: loaded.diagnostics };

  const { placement, diagnostics: errors } = readPlacement(unit.name, file);
  const diagnostics = [...loaded.diagnostics, ...errors];
  if (errors.length > 0) return { diagnostics };

  const requests = requestsOf(unit, placement);
  const job: UnitJob = { ...placement, name, desired: "launched", fleet: unit.fleet, requests };
  return { job, unit, diagnostics };
}
