import { posix } from "node:path";
import { isWindowsPath } from "../local-path.js";
import type { Project, Volume } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { Report } from "./report.js";

/** The storage that a volume's `driver_opts` describe. An ordinary volume has none. */
export interface Storage {
  readonly kind: "bind" | "share" | "tmpfs";
  readonly type: string;
  readonly device: string;
  /** The value of `o`. It may hold a password, so no message quotes it. */
  readonly options: string;
  readonly isReadOnly: boolean;
}

const KEYS = ["type", "device", "o"];

/** Returns a volume's storage, or undefined if it is ordinary or {@link checkDriverOptions} refuses it. */
export function storageOf(volume: Volume | undefined): Storage | undefined {
  const { type = "", device = "", o: options = "" } = volume?.driver_opts ?? {};
  const flags = options.split(",");
  const kind = kindOf(type, flags);
  if (kind === undefined || device === "") return undefined;
  const isReadOnly = flags.findLast((flag) => flag === "ro" || flag === "rw") === "ro";
  return { kind, type, device, options, isReadOnly };
}

function kindOf(type: string, flags: readonly string[]): Storage["kind"] | undefined {
  if (flags.includes("bind") || flags.includes("rbind")) return "bind";
  if (["nfs", "nfs4", "cifs", "smb3"].includes(type)) return "share";
  return type === "tmpfs" ? "tmpfs" : undefined;
}

/** Reports the `driver_opts` of the volume `key` that cannot be honoured. */
export function checkDriverOptions(key: string, volume: Volume, report: Report): void {
  const refuse = (option: string, message: string, hint: string): void =>
    report.refuse(["volumes", key, "driver_opts", option], message, hint);
  const given = volume.driver_opts ?? {};
  for (const option of Object.keys(given).filter((one) => !KEYS.includes(one))) {
    refuse(option, "not supported", `the options are ${KEYS.join(", ")}`);
  }
  const { type = "", device = "" } = given;
  // As in Docker, values that a variable has left empty make an ordinary volume.
  if (type === "" && device === "") return;
  const storage = storageOf(volume);
  if (device === "") {
    refuse("type", "the volume has no device", 'add one, such as ":/export" or //nas/films');
  } else if (storage === undefined) {
    const hint =
      "use nfs, cifs or tmpfs; or mount it on the machine, and bind its path with type: none and o: bind";
    refuse("type", `${JSON.stringify(type)} is not supported`, hint);
  } else if (storage.kind === "bind" && !device.startsWith("/") && !isWindowsPath(device)) {
    refuse("device", "the path must be absolute", "start it with / or $PWD");
  } else if (storage.kind === "share") checkShare(storage, refuse);
}

function checkShare(
  { type, device, options }: Storage,
  refuse: (option: string, message: string, hint: string) => void,
): void {
  if (type.startsWith("nfs")) {
    if (!device.includes(":/")) refuse("device", "this is not an export", 'write it as ":/export"');
    else if (device.startsWith(":") && !/(?:^|,)addr=[^,]/.test(options)) {
      refuse("device", "the share has no server", "add addr=SERVER to o");
    }
  } else if (!/^[/\\]{2}[^/\\@]+[/\\]./.test(device)) {
    const hint = "write it as //nas/films, and put username= and password= in o";
    refuse("device", "this is not the name of a share", hint);
  } else if (/(?:^|,)cred(?:entials)?=/.test(options)) {
    const hint = "use username= and password=$VARIABLE; Flotilla stores them as a secret";
    refuse("o", "as in Docker, a credentials file is not read", hint);
  }
}

/**
 * Replaces the mounts of each volume that binds a directory by bind mounts of that directory. They keep
 * two traits of a volume: the directory must exist, and it is filled from the image while it is empty.
 */
export function withBoundVolumes<T extends Pick<Project, "services" | "volumes">>(project: T): T {
  const bound = (mount: Mount): Mount => {
    const volume = mount.type === "volume" ? project.volumes[mount.source ?? ""] : undefined;
    const storage = storageOf(volume);
    if (storage?.kind !== "bind") return mount;
    const { nocopy = false, subpath = "" } = mount.volume ?? {};
    const settings = [volume?.["x-flotilla"], mount["x-flotilla"]].filter(Boolean);
    return {
      ...mount,
      type: "bind",
      source: posix.join(storage.device, subpath),
      bind: { create_host_path: false },
      volume: { nocopy: nocopy || subpath !== "" || storage.isReadOnly },
      ...(storage.isReadOnly && { read_only: true }),
      ...(settings.length > 0 && { "x-flotilla": Object.assign({}, ...settings) }),
    };
  };
  const services = Object.entries(project.services).map(([name, service]) => [
    name,
    service.volumes ? { ...service, volumes: service.volumes.map(bound) } : service,
  ]);
  return { ...project, services: Object.fromEntries(services) };
}

/** A path that a service mounts. */
export interface BindMount {
  readonly service: string;
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
}

/**
 * Lists the bind mounts of a project's services, including the volumes whose `driver_opts` bind a directory.
 *
 * @example
 * ```ts
 * bindMountsOf(project); // [{ service: "web", source: "/srv/a", target: "/data", readOnly: false }]
 * ```
 */
export function bindMountsOf(project: Pick<Project, "services" | "volumes">): BindMount[] {
  return Object.entries(withBoundVolumes(project).services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap(({ type, source, target, read_only: readOnly = false }) =>
      type === "bind" && source !== undefined ? { service, source, target, readOnly } : [],
    ),
  );
}

/** Tells whether a bind mount stands for a volume, which is filled from the image while it is empty. */
export function isPopulated({ volume }: Mount): boolean {
  return volume?.nocopy === false;
}
