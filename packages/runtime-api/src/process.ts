import type { ContainerSpec, PodSpec } from "./container.js";
import type { Protection } from "./protection.js";

/** CPU and I/O scheduling settings (sched(7), ioprio_set(2)). */
export interface Scheduling {
  readonly policy?: "other" | "batch" | "idle" | "fifo" | "rr";
  /** For `fifo` and `rr`: 1 to 99. */
  readonly priority?: number;
  /** Resets the policy in child processes. */
  readonly resetOnFork?: boolean;
  /** Numbers of the processors that it may run on. */
  readonly processors?: readonly number[];
  /** The NUMA memory policy (set_mempolicy(2)). */
  readonly memoryPolicy?: {
    readonly mode: "default" | "preferred" | "bind" | "interleave" | "local";
    readonly nodes: readonly number[];
  };
  readonly ioClass?: "none" | "realtime" | "best-effort" | "idle";
  /** From 0 (highest) to 7. */
  readonly ioPriority?: number;
  readonly timerSlackNs?: number;
}

/** A file that receives a process's output in place of `Sandbox.onOutput`. */
export interface OutputFile {
  readonly path: string;
  /**
   * `overwrite` writes from the start without truncating. `terminal` requires an existing terminal.
   */
  readonly open: "append" | "truncate" | "overwrite" | "terminal";
}

/** The `id` of a listener, connection or stored descriptor that the runtime holds. */
export interface HeldDescriptor {
  readonly listener: string;
}

/** A process to execute. Absent settings are inherited from the runtime. See systemd.exec(5). */
export interface ProcessSpec {
  /** Absolute, or a bare name to find in PATH. */
  readonly path: string;
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /**
   * Where the process runs. A specification starts a container with this process as its PID 1.
   * `enter` runs it in the sandbox's running container, with that container's environment, user and
   * working directory as defaults; `exec` rejects if none is running. If absent, the process runs
   * on the host (or in the sandbox's `rootDirectory`).
   */
  readonly container?: ContainerSpec | "enter";
  /**
   * Sets up the container without executing its command, so that its files can be reached through
   * the idle PID 1. Not supported in a Docker Engine.
   */
  readonly createOnly?: boolean;
  /** Starts the idle process of a pod, in place of `path`. `executed` resolves once containers can join. */
  readonly pod?: PodSpec;
  /**
   * In a `rootDirectory`, lifts the container's default restrictions. `capabilities` keeps all
   * capabilities, as for systemd's `!` prefix. `full`, as for `+`, also turns off the default system
   * call filter and no_new_privs. A process that enters a container gets all capabilities with either.
   */
  readonly elevated?: "capabilities" | "full";
  /**
   * In a `rootDirectory`, stays in the host's PID namespace, so that it can signal the sandbox's
   * other processes and its children outlive it.
   */
  readonly sharesPids?: boolean;
  readonly workingDirectory?: string;
  readonly user?: string;
  readonly group?: string;
  readonly supplementaryGroups?: readonly string[];
  /**
   * Removes the IPC objects of the process's user and group when the last sandbox that used them is
   * deleted. Root's objects are kept.
   */
  readonly removesIpc?: boolean;
  readonly umask?: number;
  readonly nice?: number;
  readonly scheduling?: Scheduling;
  /** From -1000 (never OOM-killed) to 1000 (killed first). */
  readonly oomScoreAdjust?: number;
  /** Starts with SIGPIPE ignored, as systemd's services do. */
  readonly ignoreSigpipe?: boolean;
  readonly protection?: Protection;
  /** Bits of /proc/PID/coredump_filter; see core(5). */
  readonly coredumpFilter?: number;
  /** See personality(2). */
  readonly personality?: number;
  /** /dev/null by default. */
  readonly stdin?:
    | { readonly path: string }
    | { readonly data: Uint8Array }
    | HeldDescriptor
    /**
     * A controlling terminal. If another session has it, `taken` selects waiting, taking it over or
     * failing.
     */
    | { readonly terminal: string; readonly taken: "wait" | "force" | "fail" };
  /** `stdin` uses the same file as standard input. */
  readonly stdout?: OutputFile | HeldDescriptor | "stdin";
  /** If it is the same file as `stdout`, the file is opened only once. */
  readonly stderr?: OutputFile | HeldDescriptor | "stdin";
  /** A terminal to reset before the process starts and when its sandbox is deleted. */
  readonly terminal?: {
    readonly path: string;
    /** Disconnects all clients of the terminal. */
    readonly hangsUp?: boolean;
    /** Restores the default terminal modes. */
    readonly resets?: boolean;
    /** Clears the screen, and deallocates an inactive virtual terminal. */
    readonly clears?: boolean;
    readonly rows?: number;
    readonly columns?: number;
  };
  /** Records the login and logout in utmp(5). Not supported in a container. */
  readonly login?: {
    readonly id: string;
    /** `user` records the name of the process's user. */
    readonly as: "init" | "login" | "user";
    /** The terminal's path, or "" for none. */
    readonly terminal: string;
  };
  readonly limits?: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
  /** Listeners, connections and kept descriptors to hand over as descriptors 3 and up, in this order, with LISTEN_FDS and LISTEN_PID. */
  readonly listeners?: readonly string[];
  /** Sets O_NONBLOCK on the passed sockets. */
  readonly nonBlocking?: boolean;
  /** Variables to set to the process's own PID. Not supported in a container. */
  readonly pidVariables?: readonly string[];
  /**
   * Makes `exec` resolve together with `executed`, which saves a round trip. If setup is slow,
   * `exec` resolves earlier.
   */
  readonly untilExecuted?: boolean;
  /** Waits up to this long for SIGCONT before execve. Not supported in a container. */
  readonly waitsMs?: number;
  /**
   * The process does not block on automount points, so it can mount and unmount them. Not supported
   * in a container.
   */
  readonly passesAutomounts?: boolean;
  /** A label that is returned on adoption ({@link AdoptedProcess}). */
  readonly tag?: string;
}

/** A process's exit status (wait(2)). `signal` is a name such as SIGTERM. */
export type ProcessExit =
  | {
      readonly type: "exited";
      readonly code: number;
      /** Why its mounts, devices or namespaces could not be set up. The program has not run. */
      readonly setUpFailure?: string;
    }
  | {
      readonly type: "signaled";
      readonly signal: string;
      readonly coreDumped: boolean;
      /** The runtime has lost the process, so the signal is an assumption. */
      readonly isLost?: boolean;
    };

/** Why a process could not be executed: `exitCode` is systemd's (200 CHDIR … 243), `step` its name. */
export interface SpawnFailure {
  readonly step: string;
  readonly exitCode: number;
  readonly message: string;
}

/** A process that was forked, and perhaps not executed yet. */
export interface RunningProcess {
  readonly pid: number;
  /** Resolves once execve succeeded (undefined) or the set-up failed. */
  readonly executed: Promise<SpawnFailure | undefined>;
  readonly exited: Promise<ProcessExit>;
}

/** A process that an earlier client of the runtime started. It may have exited since. */
export interface AdoptedProcess extends RunningProcess {
  readonly tag: string;
}
