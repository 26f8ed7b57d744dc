import type { Records } from "../../../state/records.js";
import { decodeRun } from "../../../state/runs/stored-run.js";
import { inheritHash, unitHash } from "../../../state/units/unit-hash.js";
import { parseUnit } from "../../../state/units/unit-models.js";

/**
 * Returns the file of a one-off container with its pin moved to `machine`. `docker run` and `compose run`
 * add that pin themselves, for the container's mounts. The file keeps its hash and thus its recorded run,
 * so a finished container stays finished.
 *
 * Returns undefined for any other unit, and if the move could repeat a command that must run only once.
 */
export function repinOneOff(
  unit: string,
  content: string,
  desired: Records["desired"] | undefined,
  machine: string,
): Records["unit"] | undefined {
  const { model, oneOff } = parseUnit(unit, content);
  if (oneOff === undefined || model?.fleet.machineId === undefined) return undefined;

  const run = decodeRun({ desired, finished: undefined, hash: unitHash(content) });
  const isUnrecorded = desired?.state === "launched" && run?.hash === undefined;
  if (isUnrecorded && model.service?.restart !== "always") return undefined;

  const edited = content.replaceAll(/^MachineID=.*$/gm, `MachineID=${machine}`);
  const repinned = inheritHash(edited, content);
  return { content: repinned, hash: unitHash(repinned) };
}
