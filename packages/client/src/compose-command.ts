import { shellWord } from "@flotilla/internal";
import type { SourceInfo } from "./api/sources.js";

/**
 * Returns the start of a POSIX shell command that loads a project as its last `up` did, from any
 * directory. The caller appends the verb.
 *
 * @example
 * ```ts
 * const { source } = await api.projects.get("shop");
 * if (source) console.log(`${composeCommand("shop", source)} up`);
 * // cd /srv/shop && flotilla compose -p shop -f prod.yaml up
 * ```
 */
export function composeCommand(project: string, source: SourceInfo): string {
  const prefix = `${source.directory}/`;
  const shorten = (path: string): string =>
    path.startsWith(prefix) ? path.slice(prefix.length) : path;
  const composeFiles = source.hasDefaultFiles ? [] : source.composeFiles.map(shorten);

  const words = ["flotilla", "compose", "-p", project];
  for (const file of composeFiles) words.push("-f", file);
  // The default is the directory of the first file.
  if (composeFiles[0]?.includes("/")) words.push("--project-directory", ".");
  for (const file of source.envFiles) words.push("--env-file", shorten(file));
  if (source.profiles.join() !== source.defaultProfiles.join()) {
    for (const profile of source.profiles) words.push("--profile", profile);
  }

  return `cd ${shellWord(source.directory)} && ${words.map(shellWord).join(" ")}`;
}
