import { MASKED_KERNEL_PATHS, READONLY_KERNEL_PATHS } from "@flotilla/internal";
import { environmentEntries } from "../process/settings.js";
import type { ProcessSpec } from "../runtime.js";
import { innerProtection } from "./protection.js";
import { plainRules, seccompObject } from "./seccomp.js";
import { SEARCH_PATH, STARTER_MOUNT, type StartedProgram } from "./starter.js";
import type { Identity } from "./users.js";

/** The notify socket's directory in a container. It is on the container's /dev, not its root. */
export const NOTIFY_MOUNT = "/dev/flotilla";

/** The mount points that must exist in the root. */
export const MOUNT_POINTS = ["dev", "proc", "sys"] as const;

/** An entry of `mounts` in the OCI runtime specification. */
export interface OciMount {
  readonly destination: string;
  readonly type: string;
  readonly source: string;
  readonly options: readonly string[];
}

const SAFE = ["nosuid", "noexec", "nodev"];

/** The kernel's file systems in every container. */
export const MOUNTS: readonly OciMount[] = [
  { destination: "/proc", type: "proc", source: "proc", options: SAFE },
  {
    destination: "/dev",
    type: "tmpfs",
    source: "tmpfs",
    options: ["nosuid", "strictatime", "mode=755", "size=65536k"],
  },
  {
    destination: "/dev/pts",
    type: "devpts",
    source: "devpts",
    options: ["nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"],
  },
  {
    destination: "/dev/shm",
    type: "tmpfs",
    source: "shm",
    options: [...SAFE, "mode=1777", "size=65536k"],
  },
  { destination: "/dev/mqueue", type: "mqueue", source: "mqueue", options: SAFE },
  { destination: "/sys", type: "sysfs", source: "sysfs", options: [...SAFE, "ro"] },
];

export const MASKED_PATHS: readonly string[] = [
  ...MASKED_KERNEL_PATHS,
  // No cgroup file system: a release_agent (CVE-2022-0492) is out of reach.
  "/sys/fs/cgroup",
];

/** The inputs of {@link bundleConfig}. */
export interface BundleSpec {
  readonly process: ProcessSpec;
  /** On the host, without symbolic links. */
  readonly root: string;
  readonly identity: Identity;
  /** Set if the container runtime needs the starter to run the process. */
  readonly started: StartedProgram | undefined;
  readonly hostname: string;
  /** The directory of the notify socket on the host. */
  readonly notifyDirectory: string | undefined;
  /** /proc gets its options after the container is created. */
  readonly remountsProc: boolean;
  /** Only for runc, which insists on a cgroup of its own. */
  readonly cgroupsPath: string | undefined;
}

/**
 * Builds a bundle's `config.json` (OCI runtime specification 1.0). It has no IPC or network
 * namespace: the container inherits both from the container runtime's process. IPC is the
 * sandbox's. The network is the sandbox's or the host's, since units serve ports there.
 */
export function bundleConfig(bundle: BundleSpec): object {
  const { process, identity } = bundle;
  const protection = innerProtection(process);
  const isConfined = process.elevated !== "full";
  const namespaces = [...(process.sharesPids ? [] : ["pid"]), "mount", "uts", "cgroup"];
  const options = bundle.remountsProc ? { ...protection.options, "/proc": [] } : protection.options;
  const notify =
    bundle.notifyDirectory === undefined
      ? []
      : [
          {
            destination: NOTIFY_MOUNT,
            type: "bind",
            source: bundle.notifyDirectory,
            options: ["bind", ...SAFE],
          },
        ];
  const starter = bundle.started && {
    destination: STARTER_MOUNT,
    type: "bind",
    source: bundle.started.starter,
    options: ["bind", "ro", "nosuid", "nodev"],
  };
  return {
    ociVersion: "1.0.2",
    process: {
      terminal: false,
      user: {
        uid: identity.uid,
        gid: identity.gid,
        umask: process.umask ?? 0o022,
        additionalGids: identity.additionalGids,
      },
      args: processArguments(process, bundle.started),
      env: [...withPath(environmentEntries(process)), ...listenerVariables(process)],
      cwd: process.workingDirectory ?? "/",
      capabilities: protection.capabilities,
      noNewPrivileges: isConfined,
    },
    root: { path: bundle.root, readonly: false },
    hostname: bundle.hostname,
    mounts: [
      ...MOUNTS.map((mount) => ({
        ...mount,
        options: [...mount.options, ...(options[mount.destination] ?? [])],
      })),
      ...protection.mounts,
      ...notify,
      ...(starter ? [starter] : []),
    ],
    linux: {
      namespaces: namespaces.map((type) => ({ type })),
      resources: { devices: [{ allow: false, access: "rwm" }] },
      ...(process.protection?.propagation && {
        rootfsPropagation: process.protection.propagation,
      }),
      ...(isConfined && { seccomp: seccompObject(plainRules(process.protection) ?? []) }),
      maskedPaths: [...MASKED_PATHS, ...protection.masked],
      readonlyPaths: [...READONLY_KERNEL_PATHS, ...protection.readOnly],
      ...(bundle.cgroupsPath === undefined ? {} : { cgroupsPath: bundle.cgroupsPath }),
    },
    ...(protection.filter !== undefined && {
      annotations: { "run.oci.seccomp_bpf_data": protection.filter },
    }),
  };
}

function processArguments(
  { path, argv }: ProcessSpec,
  started: StartedProgram | undefined,
): string[] {
  return started ? [STARTER_MOUNT, started.path, ...argv] : [path, ...argv.slice(1)];
}

/** The variables of sd_listen_fds(3). The process is PID 1; not every runtime sets LISTEN_PID. */
export function listenerVariables({ listeners = [] }: ProcessSpec): string[] {
  return listeners.length > 0 ? ["LISTEN_PID=1", `LISTEN_FDS=${listeners.length}`] : [];
}

/** The runtimes look commands up in the container's PATH only. */
function withPath(environment: string[]): string[] {
  return environment.some((entry) => entry.startsWith("PATH="))
    ? environment
    : [`PATH=${SEARCH_PATH}`, ...environment];
}
