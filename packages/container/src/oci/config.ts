import { environmentEntries } from "../process/settings.js";
import type { ProcessSpec } from "../runtime.js";
import { innerProtection } from "./protection.js";
import { plainRules, seccompObject } from "./seccomp.js";
import { SEARCH_PATH, STARTER_MOUNT, type StartedProgram } from "./starter.js";
import type { Identity } from "./users.js";

/** Where the directory with the notify socket is in a container: on its own /dev, not in its root. */
export const NOTIFY_MOUNT = "/dev/flotilla";

/** What the root itself has to have for the mounts. */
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

/** Changes the root's options. For crun `/` alone is no destination. */
export const ROOT: OciMount = {
  destination: "/.",
  type: "bind",
  source: "/",
  options: ["remount", "bind"],
};

export const MASKED_PATHS: readonly string[] = [
  "/proc/acpi",
  "/proc/asound",
  "/proc/interrupts",
  "/proc/kcore",
  "/proc/keys",
  "/proc/latency_stats",
  "/proc/sched_debug",
  "/proc/scsi",
  "/proc/timer_list",
  "/proc/timer_stats",
  "/sys/devices/virtual/powercap",
  "/sys/firmware",
  // No cgroup file system: a release_agent (CVE-2022-0492) is out of reach.
  "/sys/fs/cgroup",
];

export const READONLY_PATHS: readonly string[] = [
  "/proc/bus",
  "/proc/fs",
  "/proc/irq",
  "/proc/sys",
  "/proc/sysrq-trigger",
];

/** What a bundle is made of. */
export interface BundleSpec {
  readonly process: ProcessSpec;
  /** On the host, without symbolic links. */
  readonly root: string;
  readonly identity: Identity;
  /** There where the runtime cannot run the process by itself. */
  readonly started: StartedProgram | undefined;
  readonly hostname: string;
  /** The directory of the notify socket on the host. */
  readonly notifyDirectory: string | undefined;
  /** crun does: what the root's mount was like is forgotten. */
  readonly mountsRootAnew: boolean;
  /** /proc gets its options after the container is created. */
  readonly remountsProc: boolean;
  /** Only for runc, which insists on a cgroup of its own. */
  readonly cgroupsPath: string | undefined;
}

/**
 * The `config.json` of a bundle (OCI runtime specification 1.0): namespaces for everything but IPC, which
 * is the sandbox's, and the network, which is the sandbox's or the host's, since units serve ports there. The
 * container runtime is in both already.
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
      ...(bundle.mountsRootAnew && protection.root.length > 0
        ? [{ ...ROOT, options: [...ROOT.options, ...protection.root] }]
        : []),
    ],
    linux: {
      namespaces: namespaces.map((type) => ({ type })),
      resources: { devices: [{ allow: false, access: "rwm" }] },
      ...(process.protection?.propagation && {
        rootfsPropagation: process.protection.propagation,
      }),
      ...(isConfined && { seccomp: seccompObject(plainRules(process.protection) ?? []) }),
      maskedPaths: [...MASKED_PATHS, ...protection.masked],
      readonlyPaths: [...READONLY_PATHS, ...protection.readOnly],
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

/** As sd_listen_fds(3) reads them. A container's process is its first; the runtimes do not all say so. */
export function listenerVariables({ listeners = [] }: ProcessSpec): string[] {
  return listeners.length > 0 ? ["LISTEN_PID=1", `LISTEN_FDS=${listeners.length}`] : [];
}

/** The runtimes look commands up in the container's PATH only. */
function withPath(environment: string[]): string[] {
  return environment.some((entry) => entry.startsWith("PATH="))
    ? environment
    : [`PATH=${SEARCH_PATH}`, ...environment];
}
