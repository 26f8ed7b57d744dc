import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { DESCRIPTORS } from "./open-directories.js";
import { ProgramError, run } from "./programs.js";
import { bytesOf } from "./scan.js";

let hasGnuCp: Promise<boolean> | undefined;

/**
 * Copies files, named relative to DESCRIPTORS, to the same names in `target`. `option` goes to cp.
 *
 * Only GNU's `--parents` is safe. Rust's fails with `--attributes-only`, and lets files inherit the
 * default ACL of their directory, which can open them to other users.
 */
export async function copyWithParents(
  names: readonly string[],
  target: string,
  option: string,
): Promise<void> {
  hasGnuCp ??= run(["cp", "--version"]).then((version) => version.includes("GNU coreutils"));
  if (await hasGnuCp) return copyInto(target, names, [option, "--parents"]);

  // Like one cp, this goes on after a file that it cannot copy.
  const errors: string[] = [];
  for (const [parent, files] of byParent(names)) {
    const directory = join(target, parent);
    mkdirSync(directory, { recursive: true });
    await copyInto(directory, files, [option]).catch((error: unknown) => {
      if (!(error instanceof ProgramError)) throw error;
      errors.push(...error.lines);
    });
  }
  if (errors.length > 0) throw new ProgramError(errors);
}

/** Returns names as the input of `xargs -0` or `tar --null`. */
export function listOf(names: readonly string[]): Buffer {
  return bytesOf(names.map((name) => `${name}\0`).join(""));
}

async function copyInto(
  directory: string,
  names: readonly string[],
  options: readonly string[],
): Promise<void> {
  const cp = ["cp", "--archive", ...options, `--target-directory=${directory}`, "--"];
  await run(["xargs", "-0", ...cp], { input: listOf(names), cwd: DESCRIPTORS });
}

function byParent(names: readonly string[]): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const name of names) {
    const siblings = groups.get(dirname(name)) ?? [];
    siblings.push(name);
    groups.set(dirname(name), siblings);
  }
  return groups;
}
