import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { ContainerBind, ContainerSection, UnitName } from "@flotilla/units";
import { containerHostName } from "@flotilla/units/internal";
import type { PreparedImage, PreparedNetwork, PreparedReplacement } from "../preparation/hook.js";
import type { ContainerMount, ContainerSpec } from "../runtime.js";
import { privilegesOf } from "./isolation.js";
import { engineNetworkSpec, networkSpec } from "./network-spec.js";

/** Writable in a read-only container, as in podman. */
const SCRATCH_DIRECTORIES = ["/run", "/tmp", "/var/tmp"];

/** Describes the container of a unit for the runtime. `files` are its volumes, credentials and secrets. */
export function containerSpec(
  name: UnitName,
  container: ContainerSection,
  image: PreparedImage,
  files: readonly ContainerMount[],
  network: PreparedNetwork | undefined,
): ContainerSpec {
  const { userNamespace, shmBytes, timeZone } = container;
  const devices = container.devices.filter(
    ({ source, optional }) => !optional || existsSync(source),
  );
  return {
    root: {
      layers: image.lowerDirectories.toReversed(),
      upper: join(image.writableDirectory, "upper"),
      work: join(image.writableDirectory, "work"),
      ...(image.isDurable && { durable: true }),
      ...(image.engineImage && { engineImage: image.engineImage }),
    },
    ...(container.pod && { pod: container.pod.unit }),
    hostname: containerHostName(name, container),
    ...networkSpec(container, network),
    ...(image.engineImage && engineNetworkSpec(container)),
    ...(userNamespace && { userNamespace: userNamespace === "auto" ? "private" : "host" }),
    ...privilegesOf(container, image.isolation),
    noNewPrivileges: container.noNewPrivileges,
    seccomp: container.seccomp ? "default" : "unconfined",
    readOnly: container.readOnly,
    mounts: [...mountsOf(container, files), ...files],
    devices: devices.map(({ source, destination: path, readOnly }) => ({
      source,
      path,
      readOnly,
    })),
    ...(shmBytes && { shmSizeBytes: shmBytes }),
    ...(timeZone && { timeZone }),
    init: container.init,
    sysctls: container.sysctls,
  };
}

/** Returns a container with some of its mounts replaced by paths of the host. */
export function withReplacements(
  spec: ContainerSpec,
  replacements: readonly PreparedReplacement[] = [],
): ContainerSpec {
  const mounts = (spec.mounts ?? []).map((mount): ContainerMount => {
    const { path } = mount;
    const found = replacements.find(({ destination }) => resolve(destination) === resolve(path));
    return found ? { kind: "bind", source: found.source, path, readOnly: found.readOnly } : mount;
  });
  return { ...spec, mounts };
}

/** Describes a path of the host for the runtime. */
export function bindMount(bind: ContainerBind): ContainerMount {
  const { source, destination: path, readOnly, chown, followsHost } = bind;
  return {
    kind: "bind",
    source,
    path,
    readOnly,
    ...(chown && { chown: "recursive" }),
    ...(followsHost && { followsHost }),
  };
}

function mountsOf(
  container: ContainerSection,
  files: readonly ContainerMount[],
): readonly ContainerMount[] {
  const { binds, tmpfs, readOnly, readOnlyTmpfs } = container;
  const taken = new Set([...binds, ...tmpfs].map(({ destination }) => join(destination, ".")));
  for (const { path } of files) taken.add(path);
  const scratch = (readOnly && readOnlyTmpfs ? SCRATCH_DIRECTORIES : [])
    .filter((path) => !taken.has(path))
    .map((path) => ({ destination: path, options: [path === "/run" ? "mode=755" : "mode=1777"] }));
  return [
    ...binds.map(bindMount),
    ...[...tmpfs, ...scratch].map(
      ({ destination: path, options }): ContainerMount => ({
        kind: "tmpfs",
        path,
        options,
        populate: true,
      }),
    ),
  ];
}

/** Returns a unit's name without `.service`. */
export function stemOf({ name, type }: UnitName): string {
  return name.slice(0, -type.length - 1);
}
