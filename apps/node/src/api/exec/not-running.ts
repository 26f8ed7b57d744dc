import type { UnitName } from "@flotilla/units";
import { podNameOf } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** A pod has no file system of its own, so a command would run on the host. */
export function refusePod({ name }: UnitName, { units }: Pick<ClusterView, "units">): void {
  const content = podNameOf(name) && units.get(name)?.value.content;
  const pod = content ? parseUnit(name, content).model?.pod : undefined;
  if (pod === undefined) return;
  const names = pod.containers.map(({ model }) => model.name.name).join(", ");
  throw new NodeError("not-found", `cannot run a command in ${name}: it is a pod`, {
    hint: `give one of its containers: ${names}`,
  });
}

/** Only a command in a container can have its own user or working directory. */
export function requireContainer({ name }: UnitName, view: Pick<ClusterView, "units">): void {
  if (isContainer(name, view)) return;
  throw new NodeError("bad-request", `cannot set a user or directory: ${name} is not a container`);
}

/** Tells whether a unit's file describes a container. */
export function isContainer(name: string, { units }: Pick<ClusterView, "units">): boolean {
  const content = units.get(name)?.value.content;
  return content !== undefined && parseUnit(name, content).model?.container !== undefined;
}

/** Builds the error for an exec in a unit that is not a running service. */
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
