import { posix } from "node:path";
import { isDataPath, isWithin } from "@flotilla/internal";

/**
 * Where files are. `path` is a real path of the machine, or else `VOLUME` or `VOLUME/SUBPATH` for a
 * directory that Flotilla manages. No container is given such a directory by its path.
 */
export interface Place {
  /** Empty if the path stands for that of every machine, as in a global unit. */
  readonly machine: string;
  readonly path: string;
}

/** How one place lies to another. */
export type Relation = "at" | "inside" | "around";

/** Users often mount these without `:ro`, although programs only read them. */
const CONFIGURATION =
  /^\/docker-entrypoint|\.(?:conf|cfg|cnf|ini|toml|ya?ml|sql|sh|html|template)$|\/Caddyfile$/i;

/** These have no files to keep, and some of their links differ from process to process. */
const KERNEL_PATH = /^\/(?:dev|proc|sys|run|var\/run|etc\/localtime)(?:\/|$)/;

/** Tells whether the source of a bind mount is an absolute path of ordinary files. */
export function hasFiles(source: string): boolean {
  return source.startsWith("/") && !KERNEL_PATH.test(source);
}

/** Returns a path below another. `subpath` may be empty. */
export function below(path: string, subpath = ""): string {
  return subpath === "" ? path : posix.join(path, subpath);
}

/** Returns the way from `outer` to a path that lies in it. It is empty if they are the same. */
export function subpathIn(outer: string, path: string): string {
  return path.slice(outer.length).replace(/^\//, "");
}

/** Returns how `place` lies to `other`, or undefined if they have no file in common. */
export function relationOf(place: Place, other: Place): Relation | undefined {
  const isApart = place.machine !== other.machine && place.machine !== "" && other.machine !== "";
  if (isApart) return undefined;
  if (place.path === other.path) return "at";
  if (isWithin(place.path, other.path)) return "inside";
  return isWithin(other.path, place.path) ? "around" : undefined;
}

/** Returns why a path of a machine is no part of an application's data, if it is not. */
export function whyNotData(path: string): string | undefined {
  if (!path.startsWith("/")) return "its place depends on the machine";
  const isSystem = /^\/(?:boot|lib|usr|var|var\/lib|var\/log|var\/lib\/docker)?\/?$/.test(path);
  return isSystem ? "it belongs to the machine's system" : undefined;
}

/** Tells whether a mount's path in its container suggests that it has only configuration or scratch files. */
export function isConfigurationTarget(destination: string): boolean {
  return !isDataPath(destination) || CONFIGURATION.test(destination);
}
