// The one answer to "which socket does this container get?". A pin records that a service has
// Flotilla's. A file without it has the machine's, as it had before Flotilla served one.
import type { DockerAccess, DockerSocketUser } from "@flotilla/client";
import type { ContainerBind, UnitModel } from "@flotilla/units";
import { isDockerSocket } from "@flotilla/units/internal";
import { isConfined } from "../../../state/capabilities/confined.js";
import { isInCopy } from "../../../state/units/copy-pin.js";
import { definitionOfUnit, factsOf } from "../../../state/units/definitions.js";

/** The value of the pin if it applies on all machines. Otherwise it lists the others' IDs. */
export const EVERYWHERE = "flotilla";
const EXCEPT = "except:";

/** A container's mount of Docker's socket. */
export interface SocketMount {
  readonly binds: readonly ContainerBind[];
  /** The value of `x-flotilla.docker-api`. */
  readonly requested: DockerAccess | undefined;
  /** Its rights if it gets Flotilla's socket. */
  readonly access: "read" | "control";
}

/** A container's file and its model. */
export interface ContainerFile {
  readonly model: UnitModel;
  readonly content: string;
}

/** A quick test that spares parsing a file. */
export function mayMountSocket(content: string): boolean {
  return content.includes("docker.sock");
}

/** Tells whether a container mounts Docker's socket. */
export function mountsSocket({ container }: UnitModel): boolean {
  return container?.binds.some(({ source }) => isDockerSocket(source)) ?? false;
}

/** Returns a container's mount of the socket, if it has one. */
export function socketMountOf(file: ContainerFile): SocketMount | undefined {
  const { model } = file;
  const binds = model.container?.binds.filter(({ source }) => isDockerSocket(source)) ?? [];
  if (binds.length === 0) return undefined;
  const given = factsOf(definitionOfUnit(model.name.name, file)).composeSection?.dockerApi;
  const requested = (["read", "control", "host"] as const).find((one) => one === given);
  const mayControl = given ? given === "control" : binds.some(({ readOnly }) => !readOnly);
  return { binds, requested, access: mayControl ? "control" : "read" };
}

/** Returns the key of a container's pin. The containers of a pod share their pins. */
export function pinKeyOf({ name }: UnitModel): string {
  return `docker-api:${name.prefix}`;
}

/** Returns the value of a container's pin, if it has one. */
export function pinOf(file: ContainerFile): string | undefined {
  return definitionOfUnit(file.model.name.name, file).pins[pinKeyOf(file.model)];
}

/** Returns the value of a pin that leaves these machines to their Docker. */
export function pinExcept(machines: readonly string[]): string {
  return machines.length === 0 ? EVERYWHERE : EXCEPT + machines.toSorted().join(",");
}

/** Returns the IDs of the machines that a pin leaves to their Docker. */
export function exceptionsOf(pin: string): string[] {
  return pin.startsWith(EXCEPT) ? pin.slice(EXCEPT.length).split(",") : [];
}

/** Returns the containers that a stored file may see. A project's limit comes before a machine's. */
export function scopeOf({ model, content }: ContainerFile): DockerSocketUser["scope"] {
  if (isConfined(content) || isInCopy(content)) return "project";
  return model.fleet.global ? "machine" : "cluster";
}

/** Returns the access of a stored file on a machine, or undefined if it does not mount the socket. */
export function accessOf(
  file: ContainerFile,
  use: "auto" | "flotilla",
  machine: string,
): DockerAccess | undefined {
  const mount = socketMountOf(file);
  if (mount === undefined || scopeOf(file) === "project") return mount?.access;
  if (mount.requested !== undefined) return mount.requested;
  const pin = use === "flotilla" ? EVERYWHERE : pinOf(file);
  return pin === undefined || exceptionsOf(pin).includes(machine) ? "host" : mount.access;
}
