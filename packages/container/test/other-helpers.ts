// Helpers other than this checkout's, which a daemon may adopt after an update.
import { execFileSync, spawnSync } from "node:child_process";
import { cp, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { HELPER } from "./built.js";
import { temporaryDirectory } from "./support.js";

const PACKAGE = dirname(dirname(HELPER));
/** Release 0.7.0. */
const RELEASE = "35d780831";

/** False in a shallow clone or an archive. */
export const hasRelease: boolean =
  spawnSync("git", ["cat-file", "-e", RELEASE], { cwd: PACKAGE }).status === 0;

/** Returns the path of the released helper. */
export async function releasedHelper(): Promise<string> {
  const directory = await temporaryDirectory();
  const input = execFileSync("git", ["archive", RELEASE, "helper"], { cwd: PACKAGE });
  execFileSync("tar", ["-x", "-C", directory], { input });
  return join(directory, "helper/spawner.pl");
}

/** Returns the path of a copy of this checkout's helper, with each pattern replaced. */
export async function editedHelper(...edits: readonly [RegExp, string][]): Promise<string> {
  const path = join(await temporaryDirectory(), "spawner.pl");
  await cp(dirname(HELPER), dirname(path), { recursive: true });
  let text = await readFile(path, "utf8");
  for (const [pattern, replacement] of edits) {
    if (!pattern.test(text)) throw new Error(`spawner.pl has no match for ${pattern}`);
    text = text.replace(pattern, replacement);
  }
  await writeFile(path, text);
  return path;
}

/** Returns the path of a helper that announces no optional feature, and never reads without credit. */
export function featurelessHelper(): Promise<string> {
  return editedHelper(
    [/(FEATURES +=>) qw\(.*\)/, "$1 qw()"],
    [/(read_pipe\(\$process, \$pipe, \$stream), 1\)/, "$1, 0)"],
  );
}
