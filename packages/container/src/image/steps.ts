import { dirname, relative } from "node:path";
import { ARCHITECTURES } from "../seccomp/call-numbers.js";

/** One instruction for `helper/container.pl`: its name, then its arguments. */
export type Step = readonly string[];

const CALLS = [
  ...["bpf", "close", "exit_group", "mknodat", "mount", "mount_setattr", "move_mount"],
  ...["open_tree", "prctl", "setfsgid", "setfsuid", "umount2", "unshare"],
];

/**
 * No redirects, metadata-only copies or index: the upper directory is a plain layer. `volatile`
 * avoids a sync of the whole underlying file system at each unmount.
 */
const OVERLAY_OPTIONS = "index=off,metacopy=off,redirect_dir=nofollow,volatile";

/** The command line that runs the steps. If one fails, the reason is written to `errorFile`. */
export function stepsCommand(
  program: { readonly perl: string; readonly script: string },
  errorFile: string,
  steps: readonly Step[],
): { readonly path: string; readonly argv: readonly string[] } {
  const numbers = ARCHITECTURES[process.arch]?.own.calls;
  const calls = CALLS.map((name) => `${name}=${numbers?.get(name)}`).join(",");
  return {
    path: program.perl,
    argv: [program.perl, program.script, errorFile, calls, ...steps.flat()],
  };
}

/** The directories of one overlay mount. */
export interface Overlay {
  /** Topmost first. */
  readonly lower: readonly string[];
  readonly upper: string;
  readonly work: string;
  readonly isMapped: boolean;
}

/**
 * Mounts an overlay at `root` in the staging directory. The options name only short relative
 * paths, because they are limited to one page and give meaning to commas and colons.
 */
export function overlaySteps({ lower, upper, work, isMapped }: Overlay): Step[] {
  // The upper and work directories must be on one mount.
  const base = commonAncestor(upper, work);
  const mount = (source: string, target: string): Step =>
    isMapped ? ["bind", source, target, "m"] : ["link", source, target];
  const names = lower.map((_, index) => `l${index}`);
  return [
    ...lower.map((layer, index) => mount(layer, `l${index}`)),
    mount(base, "base"),
    ["link", `base/${relative(base, upper)}`, "upper"],
    ["link", `base/${relative(base, work)}`, "work"],
    [
      "overlay",
      "root",
      `lowerdir=${names.join(":")},upperdir=upper,workdir=work,${OVERLAY_OPTIONS}`,
    ],
  ];
}

/** Whether `path` is `directory` or below it. Both are absolute and normalized. */
export function isWithin(path: string, directory: string): boolean {
  return directory === "/" || path === directory || path.startsWith(`${directory}/`);
}

function commonAncestor(one: string, other: string): string {
  return isWithin(other, one) ? one : commonAncestor(dirname(one), other);
}
