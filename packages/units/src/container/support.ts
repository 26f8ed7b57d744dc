import { RESOURCE_LIMITS } from "../keys/resource-limit.js";
import { checkPodName } from "../pod/membership.js";
import type {
  ContainerSettings,
  DeviceMapping,
  Mount,
  SecretUse,
  VolumeMount,
} from "../quadlet/types.js";
import { parseBoolean } from "../values/scalars.js";
import { readSecretReference } from "../values/secret-reference.js";
import { isJsonArray, parseJsonWords } from "./commands.js";
import {
  checkAlias,
  checkLink,
  checkNetworkValue,
  checkPublishedPort,
  type NetworkExtensions,
} from "./network.js";
import { checkUserNamespace } from "./user-namespace.js";
import {
  asksForChown,
  checkVolume,
  isHostPath,
  subpathOf,
  VOLUME_MOUNT_OPTIONS,
  VOLUME_OPTIONS,
} from "./volumes.js";

/** The reason why a key or a value is refused, and the fix. */
export type Refusal = readonly [reason: string, hint: string];

type Check<T> = (value: T) => Refusal | undefined;
type Keys = ContainerSettings & NetworkExtensions;
/** The supported keys of a section. Each function checks the value of one line. */
export type Checks = { readonly [Key in keyof Keys]?: Check<NonNullable<Keys[Key]>> };

const any = (): undefined => undefined;

/** A specifier such as `%S` may stand for the start of a path. */
const isAbsolute = (path: string): boolean => /^(?:\/|%[A-Za-z])/.test(path);

function each<T>(check: Check<T>): Check<readonly T[]> {
  return (values) => values.map(check).find((refusal) => refusal !== undefined);
}

function only(allowed: readonly string[], hint: string): Check<string> {
  return (value) => (allowed.includes(value) ? undefined : ["this value is not supported", hint]);
}

function absolute(path: string): Refusal | undefined {
  return isAbsolute(path) ? undefined : ["the path must be absolute", "Begin it with a slash."];
}

function command(text: string): Refusal | undefined {
  if (!isJsonArray(text) || parseJsonWords(text) !== undefined) return undefined;
  return ["this is not a JSON array of strings", 'Write it as in ["/bin/server", "--quiet"].'];
}

const RELATIVE_PATH = "a relative path works only in a folder of units";

function hostPath(source: string | undefined): Refusal | undefined {
  if (source !== undefined && isAbsolute(source)) return undefined;
  if (!source?.startsWith("."))
    return ["the source must be an absolute path", "Begin it with a slash, or with %h for ~."];
  return [
    RELATIVE_PATH,
    "Start the whole folder, or mount an absolute path or a volume, as in data:/data.",
  ];
}

const OWN_MAPPING: Refusal = [
  "a mount cannot have its own ID mapping",
  "Write idmap alone: files then have the same owners as on the machine.",
];

/** A container could replace the subpath with a link to files of the machine. */
const CHOWN_OF_SUBPATH: Refusal = ["U cannot be used with subpath", "Remove one of the two."];

function off(isOn: boolean): Refusal | undefined {
  return isOn ? ["only false is supported", "Set each variable with Environment=."] : undefined;
}

function knownOptions(given: readonly string[], known: readonly string[]): Refusal | undefined {
  if (given.some((option) => option.startsWith("idmap="))) return OWN_MAPPING;
  const other = given.find((option) => !known.includes(option.split("=", 1)[0] ?? ""));
  if (other === undefined) return undefined;
  return [`the option ${other} is not supported`, `The options are ${known.join(", ")}.`];
}

/** `z` and `Z` ask for SELinux labels, which containers do not get. `idmap` is the default. */
const BIND_OPTIONS = "ro rw z Z U idmap rbind rprivate rslave".split(" ");
const TMPFS_OPTIONS = "size mode uid gid nr_inodes ro rw exec noexec suid nosuid dev nodev".split(
  " ",
);
const TARGETS = ["destination", "dst", "target"];

/** Returns the destination of a Mount=. */
export function mountTarget({ options }: Mount): string | undefined {
  const target = TARGETS.map((name) => options[name]).find((value) => value !== undefined);
  return target === true ? undefined : target;
}

function mount(value: Mount): Refusal | undefined {
  const { type, source, options } = value;
  if (type !== "bind" && type !== "tmpfs" && type !== "volume") {
    return [`mounts of type ${type} are not supported`, "Use type=bind, volume or tmpfs."];
  }
  if (!isAbsolute(mountTarget(value) ?? "")) {
    return ["the destination must be an absolute path", "Add destination=/PATH."];
  }
  for (const name of ["ro", "readonly", "rw", "U", "chown"]) {
    const flag = options[name];
    if (typeof flag !== "string" || parseBoolean(flag) !== undefined) continue;
    return [`${name} must be true or false`, `Write ${name}=true.`];
  }
  if (typeof options["idmap"] === "string") return OWN_MAPPING;
  if (asksForChown(value) && "subpath" in options) return CHOWN_OF_SUBPATH;
  const own = {
    bind: ["relabel", "U", "chown", "idmap"],
    tmpfs: ["tmpfs-size", "tmpfs-mode"],
    volume: VOLUME_MOUNT_OPTIONS,
  }[type];
  const problem = knownOptions(Object.keys(options), [...TARGETS, "ro", "readonly", "rw", ...own]);
  if (type === "volume") return problem ?? checkVolume(source, options["subpath"]);
  return problem ?? (type === "bind" ? hostPath(source) : undefined);
}

function volume({ source, options }: VolumeMount): Refusal | undefined {
  if (isHostPath(source)) return hostPath(source) ?? knownOptions(options, BIND_OPTIONS);
  const subpath = subpathOf(options);
  if (subpath !== undefined && options.includes("U")) return CHOWN_OF_SUBPATH;
  return checkVolume(source, subpath) ?? knownOptions(options, VOLUME_OPTIONS);
}

function device({ host, rights = "r" }: DeviceMapping): Refusal | undefined {
  if (!isAbsolute(host)) {
    const hint = "Name the device's nodes, as in /dev/dri, or use devices in a Compose file.";
    return ["CDI names are not supported", hint];
  }
  if (rights.includes("r")) return undefined;
  return ["a device must be readable", "Write it as in /dev/fuse:rw."];
}

function secret(use: SecretUse): Refusal | undefined {
  const read = readSecretReference("secret", use, true);
  return "message" in read ? [read.message.replace(/\.$/, ""), read.hint] : undefined;
}

function timeZone(name: string): Refusal | undefined {
  if (/^[\w+-]+(?:\/[\w+-]+)*$/.test(name)) return undefined;
  return ["this is not a time zone", "Write it as in Europe/Berlin, or local for the machine's."];
}

function image(reference: string): Refusal | undefined {
  if (/\.(?:image|build)$/.test(reference) && !/[/:]/.test(reference)) {
    const hint = "Name the image itself. `flotilla image build -t NAME .` builds one.";
    return [".image and .build files are not supported", hint];
  }
  if (/^[^\s-]\S*$/.test(reference)) return undefined;
  return ["this is not an image reference", "Write it as in docker.io/library/nginx:1.27."];
}

function positive(ms: number | "disable"): Refusal | undefined {
  if (ms === "disable" || (ms >= 10 && ms <= 86_400_000)) return undefined;
  return ["the time must be from 10ms to 24h", "Write it as in 30s."];
}

function requireValues(pairs: Readonly<Record<string, string | undefined>>): Refusal | undefined {
  if (Object.values(pairs).every((value) => value !== undefined)) return undefined;
  return ["a value is missing", "Write NAME=VALUE."];
}

/** The supported keys of [Container]. Each function checks the value of one line. */
export const SUPPORTED: Checks = {
  AddCapability: any,
  AddDevice: each(device),
  AddHost: any,
  AutoUpdate: any,
  ContainerName: any,
  DNS: each((server) =>
    server === "none" ? ["this value is not supported", "Give an IP address."] : undefined,
  ),
  DNSOption: any,
  DNSSearch: any,
  DropCapability: any,
  Entrypoint: command,
  Environment: (pairs) =>
    Object.hasOwn(pairs, "") ? ["a name is missing", "Write NAME=VALUE."] : undefined,
  EnvironmentFile: each((path) =>
    isAbsolute(path)
      ? undefined
      : [RELATIVE_PATH, "Start the whole folder, or give an absolute path of the machine."],
  ),
  EnvironmentHost: off,
  Exec: any,
  Group: any,
  GroupAdd: any,
  HealthCmd: command,
  HealthInterval: positive,
  HealthOnFailure: only(["none", "kill", "restart"], "Use restart or none."),
  HealthRetries: (count) =>
    count > 0 ? undefined : ["it must be at least 1", "The default is 3."],
  HealthStartPeriod: any,
  HealthTimeout: positive,
  HostName: (name) =>
    /^[\w.%-]{1,64}$/.test(name)
      ? undefined
      : ["this is not a host name", "Use at most 64 letters, digits, dots and dashes."],
  HttpProxy: off,
  Image: image,
  ImageVolume: only(
    ["anonymous", "bind"],
    "Remove it, and add Tmpfs= for each VOLUME of the image.",
  ),
  IP: any,
  Label: any,
  LogDriver: any,
  Memory: any,
  Mount: each(mount),
  Network: each(checkNetworkValue),
  NetworkAlias: each(checkAlias),
  NetworkLink: each(checkLink),
  NoNewPrivileges: any,
  Notify: any,
  PidsLimit: any,
  Pod: checkPodName,
  PublishPort: each(checkPublishedPort),
  Pull: any,
  ReadOnly: any,
  ReadOnlyTmpfs: any,
  ReloadCmd: any,
  ReloadSignal: any,
  RunInit: any,
  SeccompProfile: only(["unconfined"], "Remove it for the default filter, or use unconfined."),
  Secret: each(secret),
  SecurityLabelDisable: any,
  ServiceName: any,
  ShmSize: any,
  StartWithPod: any,
  StopSignal: any,
  StopTimeout: any,
  Sysctl: requireValues,
  Timezone: timeZone,
  Tmpfs: each(({ options }) => knownOptions(options, TMPFS_OPTIONS)),
  Ulimit: each((limit) =>
    limit !== "host" && Object.hasOwn(RESOURCE_LIMITS, limit.name.toUpperCase())
      ? undefined
      : ["this limit is not supported", "Name a resource of setrlimit(2), as in nofile=1024:4096."],
  ),
  User: any,
  UserNS: checkUserNamespace,
  Volume: each(volume),
  WorkingDir: absolute,
};

const HINTS: readonly (readonly [keys: RegExp, hint: string])[] = [
  [/^IP6$/, "Use NetworkAlias=: the name resolves to an address that does not change."],
  [/^(GlobalArgs|ContainersConfModule)$/, "Podman is not used; set the matching key."],
  [/^Rootfs$/, "Use Image=, or RootDirectory= in a .service file."],
  [
    /^(Remap|(Sub)?[UG]IDMap$)/,
    "Remove it, and give mounted files the owners that the container should see.",
  ],
  [/^VolatileTmp$/, "Use Tmpfs=/tmp."],
];

/** Returns the advice for a key of [Container] that is not in {@link SUPPORTED}. */
export function unsupportedHint(key: string, page = "docs/reference/containers.md"): string {
  const [, hint] = HINTS.find(([keys]) => keys.test(key)) ?? [];
  return hint ?? `Remove it. ${page} lists the supported keys.`;
}

/** Keys of [Service] that seem to confine the container, but would only affect commands on the host. */
const HOST_ONLY: readonly (readonly [keys: RegExp, hint: string])[] = [
  [/^(User|Group|DynamicUser)$/, "Use User= and Group= in [Container]."],
  [/^SupplementaryGroups$/, "Use GroupAdd= in [Container]."],
  [/^(RootDirectory|PIDFile|BusName)$/, "Remove it."],
  [/^(CapabilityBoundingSet|AmbientCapabilities)$/, "Use AddCapability= and DropCapability=."],
  [/^(Bind(ReadOnly)?Paths|TemporaryFileSystem)$/, "Use Volume= or Tmpfs= in [Container]."],
  [/^(PrivateNetwork|NetworkNamespacePath)$/, "Use Network= in [Container]."],
  [/^(ProtectSystem|(Read(Only|Write)|Inaccessible)(Paths|Directories))$/, "Use ReadOnly=true."],
  [
    /^(Protect|Private|Restrict|SystemCall|(No)?ExecPaths$|ProcSubset$|LockPersonality$|MemoryDeny|SecureBits$|IPCNamespacePath$)/,
    "Remove it: the container has its own namespaces and system call filter.",
  ],
];

/** Returns the advice for a key of [Service] that a container unit must not have, or undefined. */
export function hostOnlyHint(key: string): string | undefined {
  return HOST_ONLY.find(([keys]) => keys.test(key))?.[1];
}
