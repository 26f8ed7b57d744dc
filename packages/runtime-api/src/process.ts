import type { ContainerSpec } from "./container.js";
import type { Protection } from "./protection.js";

/** How the kernel shares out processors and disks (sched(7), ioprio_set(2)). */
export interface Scheduling {
  readonly policy?: "other" | "batch" | "idle" | "fifo" | "rr";
  /** Of `fifo` and `rr`, from 1 to 99. */
  readonly priority?: number;
  /** Its children are scheduled as usual. */
  readonly resetOnFork?: boolean;
  /** Numbers of the processors that it may run on. */
  readonly processors?: readonly number[];
  /** Which nodes of a NUMA machine its memory is taken from (set_mempolicy(2)). */
  readonly memoryPolicy?: {
    readonly mode: "default" | "preferred" | "bind" | "interleave" | "local";
    readonly nodes: readonly number[];
  };
  readonly ioClass?: "none" | "realtime" | "best-effort" | "idle";
  /** From 0, the first, to 7. */
  readonly ioPriority?: number;
  readonly timerSlackNs?: number;
}

/** Where a process writes to in place of `Sandbox.onOutput`. */
export interface OutputFile {
  readonly path: string;
  /** `overwrite` begins at the file's start and cuts nothing; a `terminal` is there and is one, or it fails. */
  readonly open: "append" | "truncate" | "overwrite" | "terminal";
}

/** What the runtime holds: a listener, a connection or a kept descriptor, by its `id`. */
export interface HeldDescriptor {
  readonly listener: string;
}

/** What to execute, as whom, and with what; what is absent is as the runtime itself has it. See systemd.exec(5). */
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
   * In a `rootDirectory`, lifts the container's default restrictions. `capabilities` keeps all
   * capabilities, as for systemd's `!` prefix. `full`, as for `+`, also turns off the default system
   * call filter and no_new_privs.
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
   * What its user and its group leave in shared memory, semaphores and message queues goes with the last sandbox in
   * which such a user, or group, has run. Root's stays.
   */
  readonly removesIpc?: boolean;
  readonly umask?: number;
  readonly nice?: number;
  readonly scheduling?: Scheduling;
  /** From -1000 (never killed for want of memory) to 1000 (first). */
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
     * A terminal that becomes the process's own. Where another one has it, it waits for that one's end, takes it
     * away, or fails.
     */
    | { readonly terminal: string; readonly taken: "wait" | "force" | "fail" };
  /** `stdin`: the same as that. */
  readonly stdout?: OutputFile | HeldDescriptor | "stdin";
  /** The same file as `stdout` is opened once for both. */
  readonly stderr?: OutputFile | HeldDescriptor | "stdin";
  /** A terminal that is put in order before the process starts, and when its sandbox goes. */
  readonly terminal?: {
    readonly path: string;
    /** Whoever has it loses it. */
    readonly hangsUp?: boolean;
    /** Its modes are the usual ones again. */
    readonly resets?: boolean;
    /** Nothing is left on its screen; a virtual one that nobody looks at goes. */
    readonly clears?: boolean;
    readonly rows?: number;
    readonly columns?: number;
  };
  /** It is noted as a login, and its end after it (utmp(5)); not in a container. */
  readonly login?: {
    readonly id: string;
    /** `user`: by the name of its user. */
    readonly as: "init" | "login" | "user";
    /** Its path; "" for none. */
    readonly terminal: string;
  };
  readonly limits?: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
  /** Listeners, connections and kept descriptors to hand over as descriptors 3 and up, in this order, with LISTEN_FDS and LISTEN_PID. */
  readonly listeners?: readonly string[];
  /** The sockets of them do not block (O_NONBLOCK). */
  readonly nonBlocking?: boolean;
  /** Variables in which it finds its own PID; not in a container. */
  readonly pidVariables?: readonly string[];
  /**
   * `exec` resolves when `executed` does, which saves an exchange for those who wait for both; should
   * the set-up take long, it does not wait for that.
   */
  readonly untilExecuted?: boolean;
  /** Ready to execute, it waits for SIGCONT, but no longer than this; not in a container. */
  readonly waitsMs?: number;
  /** It mounts and unmounts what automounts wait for: none has it wait, too. Not in a container. */
  readonly passesAutomounts?: boolean;
  /** Told again of the process to the one who adopts it ({@link AdoptedProcess}). */
  readonly tag?: string;
}

/** How a process ended (wait(2)); `signal` by its name, such as SIGTERM. */
export type ProcessExit =
  | { readonly type: "exited"; readonly code: number }
  | { readonly type: "signaled"; readonly signal: string; readonly coreDumped: boolean };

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

/** A process that an earlier user of the runtime started; it may have ended since. */
export interface AdoptedProcess extends RunningProcess {
  readonly tag: string;
}
