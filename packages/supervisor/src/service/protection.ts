import { splitWords } from "@flotilla/units";
import type { MountRule, Protection } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { readSystemCalls } from "../system-calls/filters.js";
import { mountRules } from "./mount-rules.js";

/** The paths of a service that affect its mount rules. */
export interface ProtectedPlaces {
  /** Extra mounts: its private /tmp and, in a container, its managed directories. */
  readonly bound: readonly MountRule[];
  /** Paths that always stay writable, such as StateDirectory=. */
  readonly writable: readonly string[];
  /** The container's root directory, if any. */
  readonly root: string | undefined;
}

/** The capabilities that each setting drops. */
const DROPPED: Readonly<Record<string, readonly string[]>> = {
  PrivateDevices: ["CAP_MKNOD", "CAP_SYS_RAWIO"],
  ProtectClock: ["CAP_SYS_TIME", "CAP_WAKE_ALARM"],
  ProtectKernelLogs: ["CAP_SYSLOG"],
  ProtectKernelModules: ["CAP_SYS_MODULE"],
};

const NAMESPACES = [
  ["PrivateNetwork", "network"],
  ["PrivateIPC", "ipc"],
  ["ProtectHostname", "uts"],
  ["PrivateMounts", "mounts"],
] as const;

/**
 * Settings that define the file system and network view. They apply to unsandboxed commands too.
 */
const EXEC_ENVIRONMENT: ReadonlySet<string> = new Set([
  "BindPaths",
  "BindReadOnlyPaths",
  "TemporaryFileSystem",
  "MountFlags",
  "KeyringMode",
  "PrivateNetwork",
  "NetworkNamespacePath",
  "PrivateIPC",
  "IPCNamespacePath",
]);

/** Returns the part of the protection that also applies to unsandboxed commands. */
export function readExecEnvironment(settings: UnitSettings, places: ProtectedPlaces): Protection {
  return readProtection(settings.only(EXEC_ENVIRONMENT), places);
}

/** Returns the sandbox restrictions for a service's commands. */
export function readProtection(settings: UnitSettings, places: ProtectedPlaces): Protection {
  const bounding = capabilitySet(settings.written("Service", "CapabilityBoundingSet"), "all");
  const dropped = Object.entries(DROPPED).flatMap(([key, names]) =>
    settings.flag("Service", key) ? names : [],
  );
  const ambient = capabilitySet(settings.written("Service", "AmbientCapabilities"), "none");
  const keyring = settings.last("Service", "KeyringMode") ?? "private";
  return {
    ...(settings.flag("Service", "NoNewPrivileges") && { noNewPrivileges: true }),
    ...(bounding.only && { capabilities: [...bounding.only] }),
    droppedCapabilities: [...bounding.without, ...dropped],
    ambientCapabilities: [...(bounding.only ?? ambient.only ?? [])].filter((name) =>
      ambient.only?.has(name),
    ),
    namespaces: NAMESPACES.flatMap(([key, name]) => (settings.flag("Service", key) ? [name] : [])),
    ...((keyring === "private" || keyring === "shared") && { keyring }),
    ...(settings.flag("Service", "PrivateUsers") && { ownUsers: true }),
    ...joinedNamespaces(settings),
    ...secureBits(settings),
    mounts: mountRules(settings, places),
    ...propagationOf(settings),
    ...readSystemCalls(settings),
  };
}

function joinedNamespaces(settings: UnitSettings): Pick<Protection, "joined"> {
  const network = settings.last("Service", "NetworkNamespacePath");
  const ipc = settings.last("Service", "IPCNamespacePath");
  if (network === undefined && ipc === undefined) return {};
  return {
    joined: { ...(network !== undefined && { network }), ...(ipc !== undefined && { ipc }) },
  };
}

function propagationOf(settings: UnitSettings): Pick<Protection, "propagation"> {
  const propagation = settings.last("Service", "MountFlags");
  return propagation === "slave" || propagation === "private" ? { propagation } : {};
}

function secureBits(settings: UnitSettings): Pick<Protection, "secureBits"> {
  const names = settings.words("Service", "SecureBits");
  return names.length > 0 ? { secureBits: names } : {};
}

interface CapabilitySet {
  /** The allowed capabilities; undefined means all. */
  only: Set<string> | undefined;
  without: Set<string>;
}

/** Merges the lines. `~` removes capabilities. An empty line means none, and a bare `~` all. */
function capabilitySet(lines: readonly string[], initial: "all" | "none"): CapabilitySet {
  const set: CapabilitySet = { only: undefined, without: new Set() };
  if (initial === "none") set.only = new Set();
  for (const line of lines) {
    const names = splitWords(line.replace(/^~/, "")).map((name) => name.toUpperCase());
    if (names.length === 0) {
      set.only = line === "~" ? undefined : new Set();
      set.without = new Set();
    } else if (line.startsWith("~")) {
      for (const name of names) if (!set.only?.delete(name)) set.without.add(name);
    } else {
      if (set.without.size === 0) set.only ??= new Set();
      for (const name of names) {
        set.only?.add(name);
        set.without.delete(name);
      }
    }
  }
  return set;
}
