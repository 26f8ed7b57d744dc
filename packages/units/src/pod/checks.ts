import {
  checkArguments,
  checkCombinations,
  checkLine,
  checkNetwork,
  refuseDroppedValues,
} from "../container/checks.js";
import { podNameOf } from "../container/names.js";
import { type Checks, SUPPORTED, unsupportedHint } from "../container/support.js";
import { keptUser } from "../container/user-namespace.js";
import { subpathOf } from "../container/volumes.js";
import type { ValueProblem } from "../keys/value-type.js";
import { readFleetSection } from "../model/fleet-section.js";
import type { Settings } from "../model/settings.js";
import type { PodSettings } from "../quadlet/types.js";
import type { AssignmentNode, UnitFile } from "../syntax/tree.js";
import type { UnitName } from "../types.js";
import { checkAutoscaleLine } from "./membership.js";
import { SHARED_KEYS } from "./owned-keys.js";
import type { PodContainer } from "./types.js";

const AS_IN_CONTAINERS = [...SHARED_KEYS, "Label", "ServiceName"] as const;
const ONLY_IN_PODS = { ExitPolicy: () => undefined, PodName: SUPPORTED.HostName };

const POD_KEYS: Checks = {
  ...Object.fromEntries(AS_IN_CONTAINERS.map((key) => [key, SUPPORTED[key as keyof Checks]])),
  ...ONLY_IN_PODS,
  Volume(volumes) {
    const options = volumes.flatMap((volume) => volume.options);
    // One container could replace the subpath with a link before another one mounts it.
    if (subpathOf(options) !== undefined) {
      return ["subpath is not supported in a pod", "Mount the subpath in a container."];
    }
    if (options.includes("U")) return ["a pod has no user for U", "Mount it in a container."];
    return SUPPORTED.Volume?.(volumes);
  },
};

/** The other keys of [Service] would affect only the pod's idle process. */
const SERVICE_KEYS =
  /^(?:Restart\w*|Timeout\w*|StartLimit\w*|Exec(?:Condition|StartPre|StartPost|Stop|StopPost)|Environment(?:File)?|(?:State|Runtime|Cache|Logs)Directory\w*|SyslogIdentifier)$/;

const IN_CONTAINERS = "Set it in the pod's .container files.";

/** Reports everything in a pod's own sections that cannot be honoured. */
export function checkPod(settings: Settings, name: UnitName, files: readonly UnitFile[]): void {
  const hintOf = (key: string): string =>
    key === "StopTimeout" ? IN_CONTAINERS : unsupportedHint(key, "docs/advanced/pods.md");
  for (const file of files) {
    for (const line of file.assignments.filter(({ isEmpty }) => !isEmpty)) {
      const problem =
        line.section === "Pod"
          ? checkLine(settings, name, line, { supported: POD_KEYS, hintOf })
          : (checkOtherLine(line) ?? checkAutoscaleLine(line));
      if (problem) settings.reportProblemAt({ severity: "error", ...problem }, file, line);
    }
  }
  checkArguments(settings, files, "Pod");
  refuseDroppedValues(settings, name, files, "Pod");
  const own = settings.all()["Pod"] ?? {};
  checkCombinations(settings, own, "Pod");
  checkNetwork(settings, own, files, "Pod");
  const refuse = (at: string, message: string, hint: string): void =>
    settings.reportProblem({ code: "unsupported-value", severity: "error", message, hint }, [at]);
  if (podNameOf(name.name) === undefined) {
    refuse("Pod.", `${name.name} is not the name of a pod.`, "End the file's name in .pod.");
  }
  if (readFleetSection(settings).global) {
    const hint = "Use a template, and Conflicts= to keep its instances on separate machines.";
    refuse("X-Fleet.Global", "A pod cannot be global.", hint);
  }
}

/** Each container is loaded as a unit of its own, so it cannot take its user from the pod. */
export function checkPodUser(settings: Settings, containers: readonly PodContainer[]): void {
  if (!settings.fills("Pod", "UserNS")) return;
  const own: PodSettings = settings.all()["Pod"] ?? {};
  const user = keptUser(own.UserNS);
  const unset = containers.find(({ model }) => model.container?.user === undefined);
  if (user === undefined || unset === undefined) return;

  const message = `A pod's keep-id cannot choose the user of ${unset.file}.`;
  const hint = `Add User=${user} to that file.`;
  const problem = { code: "unsupported-value", severity: "error", message, hint } as const;
  settings.reportProblem(problem, ["Pod.UserNS"]);
}

function checkOtherLine({ section, key }: AssignmentNode): ValueProblem | undefined {
  const isForContainers =
    section === "X-Health" ||
    (section === "X-Flotilla" && /^(?:Secret|Config)$/.test(key)) ||
    (section === "Service" && !SERVICE_KEYS.test(key));
  if (!isForContainers) return undefined;
  const message = `${key}= in [${section}] does not apply to a pod.`;
  return { code: "unsupported-key", message, hint: IN_CONTAINERS };
}
