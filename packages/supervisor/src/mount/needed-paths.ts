import { dirname } from "node:path";
import type { UnitModel } from "@flotilla/units";
import { directoryPaths } from "../service/directories.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { sourcePath } from "./mount-options.js";

const WATCHED = [
  "PathExists",
  "PathExistsGlob",
  "PathChanged",
  "PathModified",
  "DirectoryNotEmpty",
];

/**
 * Returns the paths that a unit requires: RequiresMountsFor=, and those implied by other settings
 * (systemd.exec(5), systemd.mount(5), systemd.socket(5) and systemd.path(5), "Implicit
 * Dependencies").
 */
export function neededPaths(
  { service, mount, automount, swap, socket }: UnitModel,
  settings: UnitSettings,
): readonly string[] {
  const { workingDirectory, rootDirectory } = service ?? {};
  const paths = [
    ...settings.words("Unit", "RequiresMountsFor"),
    ...(workingDirectory && !workingDirectory.optional ? [workingDirectory.path] : []),
    ...(rootDirectory === undefined ? [] : [rootDirectory]),
    ...directoryPaths(settings),
    ...(settings.flag("Service", "PrivateTmp") ? ["/tmp", "/var/tmp"] : []),
    ...(socket?.listeners ?? [])
      // A message queue's name is not a path.
      .filter(({ kind }) => kind !== "message-queue")
      .map(({ address }) => address),
    ...settings.all("Path", WATCHED).map(({ value }) => value),
    ...(mount ? [dirname(mount.where), sourcePath(mount) ?? ""] : []),
    ...(automount ? [dirname(automount.where)] : []),
    ...(swap ? [swap.what] : []),
  ];
  return paths.filter((path) => path.startsWith("/"));
}

/** Yields a path's ancestors and the path itself. */
export function* prefixesOf(path: string): Generator<string> {
  yield "/";
  let prefix = "";
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    prefix += `/${part}`;
    yield prefix;
  }
}
