/**
 * A change to a process's view of the file system. Rules are applied in order, and a rule for a
 * path must follow those for its parents.
 */
export type MountRule =
  /** Applies recursively. A `keep` rule exempts a path below it. */
  | {
      readonly kind: "read-only" | "keep" | "inaccessible";
      readonly path: string;
      readonly optional?: boolean;
    }
  /** Allows or forbids executing programs below a path. These rules come after all others. */
  | {
      readonly kind: "executable" | "not-executable";
      readonly path: string;
      readonly optional?: boolean;
    }
  | {
      readonly kind: "bind";
      readonly source: string;
      readonly path: string;
      readonly readOnly?: boolean;
      readonly optional?: boolean;
    }
  /** An empty tmpfs with these mount options. */
  | { readonly kind: "temporary"; readonly path: string; readonly options: string }
  /** A private /proc with these options, such as `hidepid=invisible`. */
  | { readonly kind: "processes"; readonly options: string }
  /** A /dev/mqueue for the process's IPC namespace. */
  | { readonly kind: "queues" }
  /** A /dev with nothing but null, zero, full, random, urandom and terminals. */
  | { readonly kind: "devices" };

/**
 * The action for a system call: `kill` terminates the process, and a number is the errno to return.
 */
export type CallOutcome = "allow" | "log" | "kill" | number;

/** Matches if an argument, as 32 bits, is one of the values. `not` inverts the test. */
export interface ArgumentTest {
  /** Counted from 0. */
  readonly argument: number;
  /** The bits to compare. Default: all. */
  readonly mask?: number;
  readonly values: readonly number[];
  readonly not?: boolean;
}

/** The action for some system calls, if all tests match. */
export interface SystemCallRule {
  /** Names from syscalls(2). Names that an architecture lacks are ignored there. */
  readonly calls: readonly string[];
  readonly outcome: CallOutcome;
  readonly when?: readonly ArgumentTest[];
}

/** A seccomp filter. The first matching rule applies. */
export interface SystemCallFilter {
  readonly rules: readonly SystemCallRule[];
  /** The action for calls without a rule. If it denies them, unknown calls return ENOSYS. */
  readonly otherwise: CallOutcome;
}

/** A process's sandboxing settings, in addition to its user and limits. */
export interface Protection {
  /** Prevents gaining privileges through setuid programs or file capabilities. */
  readonly noNewPrivileges?: boolean;
  /** The capability bounding set, as names such as `CAP_KILL`. Default: all. */
  readonly capabilities?: readonly string[];
  /** Capabilities to remove from the bounding set. */
  readonly droppedCapabilities?: readonly string[];
  /** Capabilities that it has although its user is not root. */
  readonly ambientCapabilities?: readonly string[];
  /**
   * Private namespaces. Mount rules imply `mounts`. All processes of a sandbox share one private
   * `network` and `ipc` namespace for its lifetime. A `joined` namespace takes precedence.
   */
  readonly namespaces?: readonly ("network" | "ipc" | "uts" | "mounts")[];
  /** Paths of namespaces that it joins, such as those below /run/netns. */
  readonly joined?: Readonly<Partial<Record<"network" | "ipc", string>>>;
  /** A private session keyring, or one linked to the user's keyring. Default: the runtime's. */
  readonly keyring?: "private" | "shared";
  /** Uses a user namespace that maps only root and the process's user, without host privileges. */
  readonly ownUsers?: boolean;
  /** Names such as `noroot` and `keep-caps-locked`; see capabilities(7). */
  readonly secureBits?: readonly string[];
  readonly mounts?: readonly MountRule[];
  /**
   * Uses a private mount namespace, and sets whether it receives later host mounts (`slave`). By
   * default, a private mount namespace receives them and propagates them to namespaces that the
   * process creates.
   */
  readonly propagation?: "slave" | "private";
  /** If several filters match, the strictest action applies. */
  readonly systemCalls?: readonly SystemCallFilter[];
  /**
   * Allowed system call architectures in addition to the native one, such as `x86`. Default: all.
   */
  readonly architectures?: readonly string[];
}
