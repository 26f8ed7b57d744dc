import type { ResourceLimits, SliceSpec } from "./limits.js";
import type { AdoptedProcess, ProcessSpec, RunningProcess } from "./process.js";

/**
 * The settings that a unit's processes share: cgroup, limits and, for a container, root file
 * system.
 */
export interface SandboxSpec extends ResourceLimits {
  /** Unique on the machine while it lives: the unit's name. */
  readonly id: string;
  /** A directory: the unit runs in a container with this root filesystem. */
  readonly rootDirectory?: string;
  /** Creates a notify socket at `Sandbox.notifySocket`. */
  readonly notify: boolean;
  /** The enclosing slices, outermost first. Their limits apply to everything inside them. */
  readonly slices?: readonly SliceSpec[];
  /** An OOM kill of one process kills all of them. Needs cgroup v2. */
  readonly oomKillsAll?: boolean;
  /**
   * Delegates the cgroup to the processes' user, with these cgroup v2 controllers, such as
   * `memory`.
   */
  readonly delegated?: readonly string[];
  /** Its processes may use a real-time scheduling policy, which some kernels refuse in a cpu cgroup. */
  readonly realTime?: boolean;
  /** The sandbox is killed when the runtime's lease expires. */
  readonly leased?: boolean;
  /**
   * Sandboxes with the same group share their private network and IPC namespaces
   * (`Protection.namespaces`). Without cgroups, each sandbox has its own.
   */
  readonly namespaceGroup?: string;
}

/** A chunk of raw output, not split into lines. */
export interface OutputChunk {
  readonly stream: "stdout" | "stderr";
  readonly pid: number;
  readonly data: Uint8Array;
}

/** A sandbox's total CPU time in microseconds, and its current memory and task count. */
export interface ResourceUsage {
  readonly cpuUsec: number;
  readonly memoryBytes: number;
  readonly tasks: number;
  /** Absent without cgroups. */
  readonly cpuCounters?: CpuCounters;
}

/** The details of a sandbox's CPU time. A part is absent if its cgroups do not count it. */
export interface CpuCounters {
  readonly modes?: { readonly userUsec: number; readonly systemUsec: number };
  /** The periods of its CPU quota, those in which it has reached the quota, and its total wait. */
  readonly throttling?: {
    readonly periods: number;
    readonly throttledPeriods: number;
    readonly throttledUsec: number;
  };
}

/** A descriptor that a process has sent with a notification; the runtime holds it. */
export interface SentDescriptor {
  /**
   * Stores the descriptor for later sandboxes with this `id` (`Runtime.keptDescriptors`). Returns
   * false for a duplicate. With `untilHungUp`, it is dropped when the other end closes.
   */
  keep(name: string, untilHungUp: boolean): Promise<boolean>;
  /** Closes the descriptor, unless it has been stored. */
  close(): void;
}

/** A stored descriptor. Pass its `id` in {@link ProcessSpec.listeners}. */
export interface KeptDescriptor {
  readonly id: string;
  readonly name: string;
  close(): void;
}

/** The processes of one unit. They are limited, listed and killed together, even if they fork. */
export interface Sandbox {
  readonly id: string;
  /** The value for NOTIFY_SOCKET, as the unit's processes see it. */
  readonly notifySocket?: string;
  /** The address that a Docker Engine gave the running container. */
  readonly containerAddress?: string | undefined;
  /** For an adopted sandbox: its processes, including exited ones, oldest first. */
  readonly adopted?: readonly AdoptedProcess[] | undefined;
  /** Limits of the specification that this machine cannot enforce: `tasksMax`, `tasksMax of a.slice`. */
  readonly ignoredLimits?: readonly string[];
  /**
   * Receives the output of all processes. Unread output blocks the writer, so memory stays bounded.
   * If the callback returns a promise, the next chunk waits for it.
   */
  onOutput: ((chunk: OutputChunk) => unknown) | undefined;
  /**
   * Receives each notify datagram, split into lines. `pid` is 0 if the sender is unknown. The
   * callback must close any attached descriptors. If it returns a promise, the next datagram waits
   * for it.
   */
  onNotify:
    | ((
        message: Readonly<Record<string, string>>,
        pid: number,
        descriptors?: readonly SentDescriptor[],
      ) => unknown)
    | undefined;
  /** Called when the sandbox's last process exits. */
  onEmpty: (() => void) | undefined;
  /** Called on an OOM kill, if the runtime can detect it immediately. `oomKilled` always works. */
  onOomKilled: (() => void) | undefined;
  /** Reports whether an OOM kill occurred since the last `exec` into an empty sandbox. */
  oomKilled(): Promise<boolean>;
  exec(spec: ProcessSpec): Promise<RunningProcess>;
  /** Sends a signal to one process of the sandbox. `unhandled` defaults to `kill`. */
  signal(pid: number, signal: string, unhandled?: UnhandledSignal): Promise<void>;
  /** Kills a process that `exec` started, its descendants and the rest of its session. */
  killTree?(pid: number): Promise<void>;
  /** Sends a signal to every process of the sandbox, including detached ones. */
  signalAll(signal: string): Promise<void>;
  pids(): Promise<readonly number[]>;
  /**
   * Waits for an orphaned process, such as a forked daemon, to exit. Rejects if its status is
   * unavailable. Absent if the runtime cannot watch orphans.
   */
  watch?(pid: number): Promise<Pick<RunningProcess, "pid" | "exited">>;
  /**
   * Allocates a UID and GID that are exclusive for the sandbox's lifetime, using a preferred one if
   * it is free. Repeated calls return the same ID. Absent if dynamic users are not supported.
   */
  lendUser?(name: string, preferred: readonly number[]): Promise<number>;
  /**
   * Keeps further output for the client that adopts the sandbox. Resolves when `onOutput` has received
   * all earlier output. Call it before `Runtime.detach`. Absent if the runtime does not support adoption.
   */
  park?(): Promise<void>;
  /**
   * After `park`, gives output back, such as the start of a line. The next client receives it first.
   * Returns false if the runtime cannot take it.
   */
  unread?(chunk: OutputChunk): boolean;
  stats(): Promise<ResourceUsage>;
  /** Kills the remaining processes and removes the cgroup, socket and bundle. */
  delete(): Promise<void>;
}

/**
 * The effect of a fatal signal on a container's PID 1 that has no handler for it. The kernel
 * discards such a signal (pid_namespaces(7)).
 *
 * - `kill`: the process is killed, as it would be outside a container.
 * - `kill-if-alone`: the same, unless it runs other programs, as a shell script does. Those would die
 *   with it, without a signal of their own.
 * - `discard`: nothing happens, as in Docker.
 */
export type UnhandledSignal = "kill" | "kill-if-alone" | "discard";
