import type { ExecCommand, PodSection } from "@flotilla/units";
import type { Prepared } from "../preparation/hook.js";
import type { PodSpec, ProcessSpec } from "../runtime.js";
import { makeUnitDirectories } from "../service/directories.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { volumeMount } from "./container-process.js";
import { bindMount } from "./container-spec.js";
import { podWithDockerDefaults } from "./docker-defaults.js";
import { CONTAINER_COMMAND, type ImageSettings } from "./image-settings.js";
import { networkSpec } from "./network-spec.js";
import { podWithPodmanDefaults } from "./podman-defaults.js";

/** Placeholder for the pod's idle process in the state machine, as its only ExecStart= command. */
export const POD_COMMAND: ExecCommand = { ...CONTAINER_COMMAND, path: "the pod" };

/** Returns the settings of a pod's run. Throws if the hooks have not provided what it needs. */
export function podSettings(
  pod: PodSection,
  network: Prepared["network"],
  volumes: Prepared["volumes"],
): ImageSettings {
  if (network === undefined && pod.requiresNetwork) {
    throw new Error("the pod needs container networking, which is off on this machine");
  }
  if (volumes === undefined && pod.volumes.length > 0) {
    throw new Error("this machine cannot provide volumes");
  }
  return { digest: "", ...(network && { address: network.address }) };
}

/** Describes the main process of a pod, which holds what its containers share. */
export async function podProcess(
  pod: PodSection,
  settings: UnitSettings,
  { network, volumes = [], requiresUserNamespace }: Prepared = {},
): Promise<ProcessSpec> {
  // Volume= may name a StateDirectory= or a RuntimeDirectory=.
  await makeUnitDirectories(settings, undefined);
  const { hostName, shmBytes } = pod;
  const userNamespace = requiresUserNamespace ? "auto" : pod.userNamespace;
  const plain: PodSpec = {
    hostname: hostName,
    ...networkSpec(pod, network),
    ...(userNamespace && { userNamespace: userNamespace === "auto" ? "private" : "host" }),
    mounts: [...pod.binds.map(bindMount), ...volumes.map(volumeMount)],
    ...(shmBytes && { shmSizeBytes: shmBytes }),
  };
  return {
    path: POD_COMMAND.path,
    argv: [],
    environment: {},
    untilExecuted: true,
    pod: podWithDockerDefaults(podWithPodmanDefaults(plain, pod, settings, network), pod, settings),
  };
}
