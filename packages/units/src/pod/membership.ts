import { serviceNameOf } from "../container/names.js";
import type { Refusal } from "../container/support.js";
import type { ValueProblem } from "../keys/value-type.js";
import type { Settings } from "../model/settings.js";
import { isValidUnitName } from "../names/unit-name.js";
import type { ContainerSettings } from "../quadlet/types.js";
import type { AssignmentNode, UnitFile } from "../syntax/tree.js";
import type { UnitModel, UnitName } from "../types.js";
import { isSharedKey } from "./owned-keys.js";
import type { PodMembership } from "./types.js";

/** Checks the value of Pod=. */
export function checkPodName(value: string): Refusal | undefined {
  if (value.endsWith(".pod") && isValidUnitName(serviceNameOf(value))) return undefined;
  return ["this is not the name of a .pod file", "Write it as in web.pod or web@.pod."];
}

/** Refuses the keys of the autoscaler, which measures single units. */
export function checkAutoscaleLine({ section, key }: AssignmentNode): ValueProblem | undefined {
  if (section !== "X-Flotilla" || !key.startsWith("Autoscale")) return undefined;
  const hint = "Remove it, and use flotilla scale.";
  return { code: "unsupported-key", message: `${key}= is not supported in a pod.`, hint };
}

/** Reports the keys that a container leaves to its pod. */
export function checkMembership(
  settings: Settings,
  { Pod }: ContainerSettings,
  files: readonly UnitFile[],
): void {
  for (const file of Pod ? files : []) {
    for (const line of file.assignments) {
      const refusal = line.isEmpty ? undefined : checkAutoscaleLine(line);
      if (refusal) settings.reportProblemAt({ ...refusal, severity: "error" }, file, line);
      if (line.isEmpty || !isSharedKey(line.section, line.key)) continue;
      const message = `${line.key}= cannot be used with Pod=: the pod's containers share it.`;
      const hint = `Move it to [Pod] in ${Pod}.`;
      const problem = { code: "conflicting-settings", severity: "error", message, hint } as const;
      settings.reportProblemAt(problem, file, line);
    }
  }
}

/** As with a dependency in systemd, `web@.pod` means the container's own instance. */
export function readMembership(
  { Pod, StartWithPod = true }: ContainerSettings,
  { instance = "" }: UnitName,
): PodMembership | undefined {
  if (!Pod) return undefined;
  const unit = serviceNameOf(Pod).replace(/@\.service$/, () => `@${instance}.service`);
  return { unit, startsWithPod: StartWithPod };
}

/** Adds the dependencies that Quadlet gives a pod's container, and places it with the pod. */
export function boundToPod(model: UnitModel): UnitModel {
  const pod = model.container?.pod?.unit;
  if (pod === undefined) return model;
  const { unit, fleet } = model;
  const withPod = (names: readonly string[]): string[] => [...new Set([...names, pod])];
  return {
    ...model,
    unit: { ...unit, bindsTo: withPod(unit.bindsTo), after: withPod(unit.after) },
    fleet: { ...fleet, machineOf: withPod(fleet.machineOf) },
  };
}
