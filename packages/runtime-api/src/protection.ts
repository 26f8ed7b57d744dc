/**
 * What a process sees of the file system in place of the machine's. Rules are applied in their order;
 * one for a path inside another's comes after that.
 */
export type MountRule =
  /** With all that is below; what is below and stays as it is has a `keep`. */
  | {
      readonly kind: "read-only" | "keep" | "inaccessible";
      readonly path: string;
      readonly optional?: boolean;
    }
  /** Whether programs below can be run; these come after all others. */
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
  /** A /proc of its own with these options, such as `hidepid=invisible`. */
  | { readonly kind: "processes"; readonly options: string }
  /** A /dev/mqueue that shows the queues of its own IPC. */
  | { readonly kind: "queues" }
  /** A /dev with nothing but null, zero, full, random, urandom and terminals. */
  | { readonly kind: "devices" };

/** What becomes of a system call: `kill` ends the process, a number is the error that it gets. */
export type CallOutcome = "allow" | "log" | "kill" | number;

/** Holds when an argument, taken as 32 bits, is one of the values; with `not`, when it is none. */
export interface ArgumentTest {
  /** Counted from 0. */
  readonly argument: number;
  /** The bits that count; all when absent. */
  readonly mask?: number;
  readonly values: readonly number[];
  readonly not?: boolean;
}

/** What becomes of some calls, where all of the tests hold. */
export interface SystemCallRule {
  /** Names as in syscalls(2); those that an architecture does not have do not count there. */
  readonly calls: readonly string[];
  readonly outcome: CallOutcome;
  readonly when?: readonly ArgumentTest[];
}

/** Of several rules for a call the first that applies counts. */
export interface SystemCallFilter {
  readonly rules: readonly SystemCallRule[];
  /** Of calls without a rule. Where it refuses them, those that are not known get ENOSYS. */
  readonly otherwise: CallOutcome;
}

/** What a process is kept from, beside its user and limits. */
export interface Protection {
  /** Neither setuid programs nor file capabilities give it more than it has. */
  readonly noNewPrivileges?: boolean;
  /** Names such as `CAP_KILL` that it and its children can ever have; all when absent. */
  readonly capabilities?: readonly string[];
  /** Taken out of those. */
  readonly droppedCapabilities?: readonly string[];
  /** Capabilities that it has although its user is not root. */
  readonly ambientCapabilities?: readonly string[];
  /**
   * Namespaces of its own; `mounts` comes with mount rules. All processes of the sandbox that ask for a `network` or
   * `ipc` have the same, for as long as the sandbox is there. One that is `joined` comes first.
   */
  readonly namespaces?: readonly ("network" | "ipc" | "uts" | "mounts")[];
  /** Paths of namespaces that it joins, such as those below /run/netns. */
  readonly joined?: Readonly<Partial<Record<"network" | "ipc", string>>>;
  /** A session keyring of its own, or one that has the user's linked; else that of the runtime. */
  readonly keyring?: "private" | "shared";
  /** It sees root and its own user alone, and has no rights outside of that. */
  readonly ownUsers?: boolean;
  /** Names such as `noroot` and `keep-caps-locked`; see capabilities(7). */
  readonly secureBits?: readonly string[];
  readonly mounts?: readonly MountRule[];
  /**
   * It has mounts of its own, and sees those that the machine gets later (`slave`) or not; without this, a process
   * that has them sees them and passes them on to namespaces that it makes itself.
   */
  readonly propagation?: "slave" | "private";
  /** Of several filters the strictest answer counts. */
  readonly systemCalls?: readonly SystemCallFilter[];
  /**
   * Architectures such as `x86` whose system calls it may make beside the machine's own; all when
   * absent.
   */
  readonly architectures?: readonly string[];
}
