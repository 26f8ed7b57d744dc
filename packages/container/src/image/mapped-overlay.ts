import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { containerScript } from "../helper/script.js";
import { stepsCommand } from "../oci/steps.js";
import { findProgram } from "../programs.js";
import { IdRanges, idMap } from "./id-ranges.js";
import { overlaySteps } from "./overlay.js";

const TIMEOUT_MS = 10_000;

/**
 * Tries an overlay of ID-mapped layers below `parent`, in a mount namespace of its own. It blocks for
 * the time of one short process.
 */
export function canMountMappedOverlay(parent: string): boolean {
  const [perl, script] = [findProgram("perl"), containerScript()];
  if (perl === undefined || script === undefined) return false;
  let directory: string | undefined;
  try {
    const base = mkdtempSync(join(parent, "flotilla-probe-"));
    directory = base;
    const [lower, upper, work] = [join(base, "lower"), join(base, "upper"), join(base, "work")];
    for (const path of [lower, upper, work]) mkdirSync(path);
    const { path, argv } = stepsCommand({ perl, script }, "/dev/null", [
      ["unshare"],
      ["stage", join(base, "stage")],
      ["users", idMap(new IdRanges().allocate("probe")), ""],
      ...overlaySteps({ lower: [lower], upper, work, isMapped: true, isDurable: true }),
    ]);
    return spawnSync(path, argv.slice(1), { stdio: "ignore", timeout: TIMEOUT_MS }).status === 0;
  } catch {
    return false;
  } finally {
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  }
}
