import { containerHostName, readAttachment } from "../container/network.js";
import { readMounts, readNetwork } from "../container/read.js";
import { userNamespaceOf } from "../container/user-namespace.js";
import { defined } from "../model/defined.js";
import type { Settings } from "../model/settings.js";
import type { ContainerSettings, PodSettings } from "../quadlet/types.js";
import type { UnitFile } from "../syntax/tree.js";
import type { ServiceSection, UnitModel, UnitName } from "../types.js";
import type { NetworkAttachment, PodContainer, PodSection } from "./types.js";

/** Reads [Pod] of a unit that has no errors, and adjusts [Service] to it. */
export function readPod(
  settings: Settings,
  name: UnitName,
  files: readonly UnitFile[],
  { service, containers }: { service: ServiceSection; containers: readonly PodContainer[] },
): { readonly pod: PodSection; readonly service: ServiceSection } {
  const all = settings.all();
  const own: PodSettings = all["Pod"] ?? {};
  const stem = `${name.prefix.replace(/-pod$/, "")}-${name.instance ?? ""}`;
  const hostName = containerHostName(name, { hostName: own.HostName, name: own.PodName ?? stem });
  const shared: ContainerSettings = { ...own, HostName: hostName };
  const named = { ...shared, ...defined("ContainerName", own.PodName) };
  const attachment = readAttachment(named, name, files);
  const isReached = containers.some(({ model }) => model.container?.requiresNetwork);
  const { binds, volumes } = readMounts(shared);
  const pod: PodSection = {
    ...readNetwork(shared),
    ...attachment,
    requiresNetwork: attachment.requiresNetwork || (isReached && attachment.networks.length > 0),
    hostName,
    binds,
    volumes,
    containers,
    ...defined("shmBytes", own.ShmSize),
    ...defined("userNamespace", userNamespaceOf(own.UserNS)),
    exitPolicy: own.ExitPolicy ?? "stop",
  };
  const restart = settings.fills("Service", "Restart") ? service.restart : "on-failure";
  const timeoutStartMs = settings.fills("Service", "TimeoutStartSec")
    ? service.timeoutStartMs
    : 90_000;
  return { pod, service: { ...service, type: "exec", restart, timeoutStartMs } };
}

/**
 * Returns the network settings of a pod or a container. A container in a pod has no networks of its own.
 *
 * @example
 * ```ts
 * const { unit } = loadUnit("web-pod.service", parseUnitFile("[Pod]\nNetwork=shop\n"));
 * attachmentOf(unit)?.networks[0]?.name; // "shop"
 * ```
 */
export function attachmentOf(model: UnitModel | undefined): NetworkAttachment | undefined {
  return model?.pod ?? model?.container;
}
