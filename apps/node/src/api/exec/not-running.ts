import type { UnitName } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/cluster-view.js";

/** Of a command that was to run beside a unit that is no running service. */
export function notRunning(
  { name, type }: UnitName,
  { desired }: Pick<ClusterView, "desired">,
): NodeError {
  if (type !== "service") {
    return new NodeError("not-found", `cannot run a command in ${name}: it is not a service`, {
      hint: "give the service that it activates",
    });
  }
  const isWanted = desired.get(name)?.value.state === "launched";
  return new NodeError("not-found", `unit ${name} is not running`, {
    hint: isWanted
      ? `flotilla status ${name} shows why; flotilla start ${name} tries again`
      : `flotilla start ${name}`,
  });
}
