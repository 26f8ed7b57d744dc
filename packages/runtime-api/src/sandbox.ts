import type { ResourceLimits, SliceSpec } from "./limits.js";
import type { AdoptedProcess, ProcessSpec, RunningProcess } from "./process.js";

/** What a unit's processes share: their cgroup, limits and (for a container) root filesystem. */
export interface SandboxSpec extends ResourceLimits {
  /** Unique on the machine while it lives: the unit's name. */
  readonly id: string;
  /** A directory: the unit runs in a container with this root filesystem. */
  readonly rootDirectory?: string;
  /** Make a notify socket; its path is `Sandbox.notifySocket`. */
  readonly notify: boolean;
  /** The slices that it is in, outermost first; their limits hold for all that is in them. */
  readonly slices?: readonly SliceSpec[];
  /** Where the kernel kills one of its processes for want of memory, it kills all: cgroup v2 alone can. */
  readonly oomKillsAll?: boolean;
  /**
   * Its processes may make cgroups below their own, which belongs to the user that they run as. These controllers of
   * cgroup v2, such as `memory`, are there for them.
   */
  readonly delegated?: readonly string[];
  /** Its processes may use a real-time scheduling policy, which some kernels refuse in a cpu cgroup. */
  readonly realTime?: boolean;
  /** It runs under the lease that the runtime is told of, and never longer. */
  readonly leased?: boolean;
  /**
   * Where processes of sandboxes with the same name here have a network or IPC of their own
   * (`Protection.namespaces`), it is the same for all. Without cgroups each sandbox has its own.
   */
  readonly namespaceGroup?: string;
}

/** A piece of output as it came, not split into lines. */
export interface OutputChunk {
  readonly stream: "stdout" | "stderr";
  readonly pid: number;
  readonly data: Uint8Array;
}

/** What all processes of a sandbox use: CPU microseconds since it was made, bytes and tasks now. */
export interface ResourceUsage {
  readonly cpuUsec: number;
  readonly memoryBytes: number;
  readonly tasks: number;
}

/** A descriptor that a process has sent with a notification; the runtime holds it. */
export interface SentDescriptor {
  /**
   * Keeps it for whatever runs in a sandbox of this `id` later (`Runtime.keptDescriptors`); false where
   * the same one is kept already. `untilHungUp`: it goes when its other end does.
   */
  keep(name: string, untilHungUp: boolean): Promise<boolean>;
  /** Does nothing to one that is kept. */
  close(): void;
}

/** One that is kept: hand it to a process by its `id` ({@link ProcessSpec.listeners}). */
export interface KeptDescriptor {
  readonly id: string;
  readonly name: string;
  close(): void;
}

/** A place for the processes of one unit: they are limited, found and killed together, however they fork. */
export interface Sandbox {
  readonly id: string;
  /** What to put in NOTIFY_SOCKET, as seen by the unit's processes. */
  readonly notifySocket?: string;
  /** Of a sandbox that was adopted: its processes, ended ones included, oldest first. */
  readonly adopted?: readonly AdoptedProcess[] | undefined;
  /** Limits of the specification that this machine cannot enforce: `tasksMax`, `tasksMax of a.slice`. */
  readonly ignoredLimits?: readonly string[];
  /**
   * Output of every process of the sandbox; not reading it blocks the writer, never grows memory without bound.
   * A reader that returns a promise gets the next chunk when that has settled.
   */
  onOutput: ((chunk: OutputChunk) => unknown) | undefined;
  /**
   * A datagram on the notify socket, split at newlines. `pid` is 0 where the sender cannot be told. The
   * descriptors that came along are the reader's to close. A returned promise holds back the next datagram.
   */
  onNotify:
    | ((
        message: Readonly<Record<string, string>>,
        pid: number,
        descriptors?: readonly SentDescriptor[],
      ) => unknown)
    | undefined;
  /** Called when the last process of the sandbox is gone. */
  onEmpty: (() => void) | undefined;
  /** Called when the OOM killer strikes, where the runtime can tell at once; `oomKilled` tells everywhere. */
  onOomKilled: (() => void) | undefined;
  /** True when the kernel's OOM killer struck here since the last `exec` of an empty sandbox. */
  oomKilled(): Promise<boolean>;
  exec(spec: ProcessSpec): Promise<RunningProcess>;
  /** Sends to one process of the sandbox. */
  signal(pid: number, signal: string): Promise<void>;
  /** Sends to every process of the sandbox, those that detached included. */
  signalAll(signal: string): Promise<void>;
  pids(): Promise<readonly number[]>;
  /**
   * The end of a process that another one of the sandbox left behind, a daemon. Rejects where its
   * end cannot be told. Absent where none can be.
   */
  watch?(pid: number): Promise<Pick<RunningProcess, "pid" | "exited">>;
  /**
   * The number of a user and group that nobody else has while the sandbox lives: one of those preferred
   * if it is free, and the same whenever it is asked for. Absent where there can be none.
   */
  lendUser?(name: string, preferred: readonly number[]): Promise<number>;
  stats(): Promise<ResourceUsage>;
  /** Kills what is left and removes cgroup, socket and bundle. */
  delete(): Promise<void>;
}
