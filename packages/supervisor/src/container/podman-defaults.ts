import { resolve } from "node:path";
import type { ContainerSection, PodSection } from "@flotilla/units";
import type { PreparedNetwork } from "../preparation/hook.js";
import type { ContainerMount, ContainerSpec, PodSpec } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { isCompose } from "./docker-defaults.js";

const MACHINE_NAMES = ["host.containers.internal", "host.docker.internal"];

/** Adds what Podman provides and Docker does not: names for the machine, and owners for volumes. */
export function withPodmanDefaults(
  spec: ContainerSpec,
  container: ContainerSection,
  settings: UnitSettings,
  network: PreparedNetwork | undefined,
): ContainerSpec {
  if (isCompose(settings)) return spec;
  const mounts = (spec.mounts ?? []).map((mount) => withOwner(mount, container));
  return withMachineNames({ ...spec, mounts }, network);
}

/** As {@link withPodmanDefaults}, for a pod. Its containers also find each other by their names. */
export function podWithPodmanDefaults(
  spec: PodSpec,
  pod: PodSection,
  settings: UnitSettings,
  network: PreparedNetwork | undefined,
): PodSpec {
  if (isCompose(settings)) return spec;
  const names = pod.containers
    .map(({ model }) => model.container?.name ?? `systemd-${model.name.prefix}`)
    .filter((name) => /^[\w.-]+$/.test(name) && name !== spec.hostname);
  return withHosts(withMachineNames(spec, network), names, "127.0.0.1");
}

function withOwner(mount: ContainerMount, { volumes }: ContainerSection): ContainerMount {
  const volume = volumes.find(({ destination }) => resolve(destination) === resolve(mount.path));
  if (mount.kind !== "bind" || volume === undefined || volume.subpath !== undefined) return mount;
  if (volume.chown) return { ...mount, chown: "recursive" };
  return volume.readOnly ? mount : { ...mount, chown: "if-new" };
}

function withMachineNames<Spec extends PodSpec>(
  spec: Spec,
  network: PreparedNetwork | undefined,
): Spec {
  const address = spec.network === "host" ? "127.0.0.1" : network?.gateway;
  return address ? withHosts(spec, MACHINE_NAMES, address) : spec;
}

/** Adds entries to /etc/hosts for the names that AddHost= has not set. */
function withHosts<Spec extends PodSpec>(
  spec: Spec,
  names: readonly string[],
  address: string,
): Spec {
  const { hosts = [] } = spec;
  const missing = names.filter((name) => !hosts.some((host) => host.name === name));
  return { ...spec, hosts: [...hosts, ...missing.map((name) => ({ name, address }))] };
}
