import type { ProcessSpec } from "../runtime.js";
import { ARCHITECTURES } from "../seccomp/call-numbers.js";

/** One instruction for `helper/container.pl`: its name, then its arguments. */
export type Step = readonly string[];

const CALLS = [
  "bpf",
  "close",
  "exit_group",
  "mknodat",
  "mount",
  "mount_setattr",
  "move_mount",
  "open_tree",
  "prctl",
  "setfsgid",
  "setfsuid",
  "umount2",
  "unshare",
  "sched_getaffinity",
  "sched_setaffinity",
  "setns",
  "sethostname",
  "pivot_root",
];

/** The command line that runs the steps. If one fails, the reason is written to `errorFile`. */
export function stepsCommand(
  program: { readonly perl: string; readonly script: string },
  errorFile: string,
  steps: readonly Step[],
): { readonly path: string; readonly argv: readonly string[] } {
  const [name, path, ...rest] = steps[0] ?? [];
  if (name === "exec" && path !== undefined) return { path, argv: [path, ...rest] };
  const numbers = ARCHITECTURES[process.arch]?.own.calls;
  const calls = CALLS.map((name) => `${name}=${numbers?.get(name)}`).join(",");
  return {
    path: program.perl,
    argv: [program.perl, program.script, errorFile, calls, ...steps.flat()],
  };
}

/** A call of `crun run` or `runc run`. */
export interface RunCommand {
  /** The program and its global options. */
  readonly runtime: readonly string[];
  readonly options: readonly string[];
  readonly name: string;
  readonly pidFile: string;
  /** Leaves the first process waiting before it executes the command. */
  readonly createOnly?: boolean | undefined;
}

/**
 * Starts a container detached, so that its first process becomes a child of the helper. If there
 * are `corrections`, they are applied to that process between `create` and `start`.
 */
export function runSteps(command: RunCommand, corrections: readonly Step[]): Step[] {
  const { runtime, name, pidFile } = command;
  const options = [...command.options, "--pid-file", pidFile, name];
  const create = [...runtime, "create", ...options];
  if (corrections.length === 0) {
    return [
      ["exec", ...(command.createOnly ? create : [...runtime, "run", "--detach", ...options])],
    ];
  }
  const corrected = [["create", pidFile, String(create.length), ...create], ...corrections];
  return command.createOnly ? corrected : [...corrected, ["exec", ...runtime, "start", name]];
}

/** A mount flag of a container's root. */
export type RootFlag = "ro" | "nodev" | "noexec";

/**
 * Returns the correction that gives the root exactly these flags, or none if there are no flags.
 * A bundle cannot express them: since version 1.29, crun ignores `remount` in a bind entry, and
 * mounts the entry's source over the root.
 */
export function rootFlagSteps(flags: readonly RootFlag[]): Step[] {
  return flags.length > 0 ? [["root-flags", flags.join(",")]] : [];
}

/** Newer versions of crun and runc reset the CPU affinity that they inherit. */
export function affinitySteps({ scheduling }: ProcessSpec): Step[] {
  return scheduling?.processors ? [["affinity"]] : [];
}
