import { constants } from "node:os";
import type { UnitStatus } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { volumesOf } from "../../state/placement/ties.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

const KILLED = 128 + constants.signals.SIGKILL;

/**
 * Tells whether the machine itself may have killed a unit, whose work is then not finished. The helper
 * kills a unit with WhenCutOff=stop or a standby volume when its lease expires. Any other SIGKILL of
 * a container is a crash, as in Docker.
 */
export function wasInterrupted(
  { exitCode, exitSignal, result, isLost }: UnitStatus,
  model: UnitModel,
  pod: UnitModel | undefined,
  view: ClusterView,
): boolean {
  if (result === "oom-kill" || result === "start-limit-hit") return false;

  const isKilled = exitSignal === "SIGKILL";
  // An init or a shell reports the SIGKILL of its child as an exit code.
  if (model.flotilla.whenCutOff === "stop") return isKilled || exitCode === KILLED;
  if (!isKilled) return false;
  if (isLost || model.container === undefined) return true;

  const volumes = [...volumesOf(model), ...(pod ? volumesOf(pod) : [])];
  return volumes.some((name) => view.constraints.some((rule) => rule.fencesVolume?.(name, view)));
}
