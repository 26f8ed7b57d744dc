import type { DockerDetails } from "@flotilla/client/internal/docker";
import { containerHostName } from "@flotilla/units/internal";
import { isConfined } from "../../../state/capabilities/confined.js";
import { belongsOn } from "../../../state/placement/belongs-on.js";
import { fileOn } from "../../../state/rollouts/file-on.js";
import { isInCopy } from "../../../state/units/copy-pin.js";
import type { FeatureContext } from "../../feature.js";
import type { Ownership } from "../../projects/index.js";
import { settingOf } from "../records.js";
import type { Entry } from "../view/entries.js";
import { grantedTo, type ServiceName } from "./grants.js";
import { accessOf, type ContainerFile, scopeOf } from "./mount.js";
import { ownerOf } from "./owner.js";

/** The caller on one socket. */
export interface DockerClient {
  readonly access: "read" | "control";
  /** It also reads the variables that the cluster stores as secrets. */
  readonly seesAllVariables?: boolean;
  /** Absent on the machine's own socket. */
  readonly container?: {
    readonly unit: string;
    /** The hash of the file that it runs. */
    readonly hash: string;
    /** Absent unless it is a replica of a service. */
    readonly service: ServiceName | undefined;
    readonly hostName: string;
    readonly networks: readonly string[];
    /** A limited credential has deployed it. */
    readonly isConfined: boolean;
    readonly isOfFolder?: boolean;
  };
  /** It sees only this project. An empty name matches none. */
  readonly project?: string;
  /** It sees only this machine. */
  readonly machine?: string;
}

/** Root on the machine. */
export const MACHINE_CLIENT: DockerClient = { access: "control" };

/** The parts of the daemon that decide about a container's rights. */
export interface AccessSource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Pick<Ownership, "ownerOf">;
}

/** A container that has Flotilla's socket. */
export interface SocketHolder extends ContainerFile {
  readonly hash: string;
  readonly machine: string;
  /** The access that its file gives it. */
  readonly access: DockerClient["access"];
}

/** Describes a container with the rights that it has now. */
export function clientOf(holder: SocketHolder, source: AccessSource): DockerClient {
  const { name, container, fleet } = holder.model;
  const owner = ownerOf(name.name, holder, source);

  // A file cannot gain the grants of another project by naming it.
  const { compose, folder } = source.models.get(name.name, holder);
  const service = compose?.project === owner ? compose : undefined;
  const granted = grantedTo(service, source.view);

  return {
    access: granted.includes("control") ? "control" : holder.access,
    seesAllVariables: granted.includes("variables"),
    container: {
      unit: name.name,
      hash: holder.hash,
      service,
      hostName: containerHostName(name, container ?? {}),
      networks: container?.networks.map((network) => network.name) ?? [],
      isConfined: isConfined(holder.content),
      ...(folder && { isOfFolder: true }),
    },
    ...(scopeOf(holder) === "project" && { project: owner ?? "" }),
    ...(fleet.global && { machine: holder.machine }),
  };
}

/** Describes a unit as a client, if the cluster runs it on this machine with Flotilla's socket. */
export function clientOn(
  machine: string,
  unit: string,
  source: AccessSource,
): DockerClient | undefined {
  const { view, models } = source;
  const stored = fileOn(view, unit, machine);
  const model = stored && models.get(unit, stored).model;
  if (stored === undefined || model === undefined) return undefined;

  const isThere = belongsOn(model, machine, view);
  const file = { ...stored, model };
  const access = accessOf(file, settingOf(view), machine);
  if (!isThere || access === undefined || access === "host") return undefined;
  return clientOf({ ...file, access, machine }, source);
}

/** The facts that decide who sees a container. */
type Visibility = Pick<Entry, "owner" | "machine" | "isInCopy" | "isOfFolder">;

/**
 * Tells whether a container exists for a client. A copy exists only for itself: a proxy derives
 * routes from labels, variables and even the service's name, and the copy has production's.
 */
function sees(client: DockerClient, { owner, machine, isInCopy, isOfFolder }: Visibility): boolean {
  // A limited credential has no right to a folder, even if that has the name of its project.
  if (isOfFolder && client.container?.isConfined) return false;
  if (client.machine !== undefined && client.machine !== machine) return false;
  return client.project === undefined ? !isInCopy : client.project === owner;
}

/** Like {@link sees}, for a unit of the cluster. */
export function seesUnit(client: DockerClient, unit: string, source: AccessSource): boolean {
  const { view, models } = source;
  const stored = view.units.get(unit)?.value;
  if (stored === undefined) return false;
  const { model, compose, folder, oneOff } = models.get(unit, stored);
  if (model?.container === undefined || (compose ?? oneOff) === undefined) return false;
  const machine = model.fleet.global ? client.machine : view.schedule.get(unit)?.value.machine;
  const owner = ownerOf(unit, stored, source);
  return sees(client, {
    owner,
    machine,
    isInCopy: isInCopy(stored.content),
    isOfFolder: folder !== undefined,
  });
}

/**
 * Tells whether a client gets a container's labels and variables. Those of a limited credential would
 * configure other projects' proxies and schedulers, so these get them only on a network that they share.
 */
export function readsSettings({ container, project }: DockerClient, entry: Entry): boolean {
  if (!entry.isConfined || container === undefined || project !== undefined) return true;
  return entry.details.networks.some((name) => container.networks.includes(name));
}

/** Returns a container as a client sees it. */
export function shownTo(client: DockerClient, entry: Entry): DockerDetails | undefined {
  if (!sees(client, entry)) return undefined;
  const { details, owner = "" } = entry;
  if (readsSettings(client, entry)) return details;
  return {
    ...details,
    labels: { "com.docker.compose.project": owner },
    section: { ...details.section, environment: {} },
    config: { ...details.config, Env: [] },
  };
}
