/**
 * Rebuilds the untracked env files of a folder of units. The cluster has never had these files, but it has the
 * variables that each container got from them. If the result is not exact, the first commit differs and waits.
 */
import { existsSync, globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import type { SourceFile } from "@flotilla/client";
import { parseUnitFile, splitWords } from "@flotilla/units";
import type { Job } from "./protocol.js";

interface Container {
  /** Its env files, relative to the folder. */
  readonly paths: readonly string[];
  /** Its deployed variables that no file provides so far, as `NAME=value`. */
  lacking: readonly string[];
}

/** Returns the env files that the deployed containers of a folder name, and that the folder lacks. */
export function rebuildEnvFiles(
  { earlier, containerVariables }: Job,
  folder: string,
): SourceFile[] {
  const { origin } = earlier;
  if (origin === undefined || containerVariables === undefined) return [];

  const containers = globSync("*.container", { cwd: folder }).flatMap((name): Container[] => {
    const deployed = containerVariables[name];
    if (deployed === undefined) return [];
    const paths = envFilesOf(join(folder, name));
    const tracked = paths.flatMap((path) => variableNamesIn(join(folder, path)));
    const lacking = deployed.filter(([variable]) => !tracked.includes(variable));
    return [{ paths, lacking: lacking.map((entry) => entry.join("=")) }];
  });
  const usersOf = (path: string) => containers.filter(({ paths }) => paths.includes(path));

  // A shared file gets what all of its containers have in common, and their own files get the rest.
  const missing = [...new Set(containers.flatMap(({ paths }) => paths))]
    .filter((path) => !existsSync(join(folder, path)))
    .sort((a, b) => usersOf(b).length - usersOf(a).length);
  return missing.map((path) => {
    const users = usersOf(path);
    const lines = users[0]!.lacking.filter((line) =>
      users.every(({ lacking }) => lacking.includes(line)),
    );
    for (const user of users) user.lacking = user.lacking.filter((line) => !lines.includes(line));
    const content = Buffer.from(`${lines.join("\n")}\n`).toString("base64");
    return { path: posix.join(origin.directory, path), mode: 0o600, content };
  });
}

/** Lists a container's env files, without those of the machine and those whose names must be expanded. */
function envFilesOf(unitFile: string): string[] {
  return parseUnitFile(readFileSync(unitFile, "utf8"))
    .values("Container", "EnvironmentFile")
    .flatMap((value) => splitWords(value, { unescape: false, relaxQuotes: true }))
    .map((path) => posix.normalize(path.replace(/^-/, "")))
    .filter((path) => !/^\/|[%$]/.test(path));
}

function variableNamesIn(envFile: string): string[] {
  const text = existsSync(envFile) ? readFileSync(envFile, "utf8") : "";
  return [...text.matchAll(/^\s*([^#=\s]+)=/gm)].map(([, name]) => name!);
}
