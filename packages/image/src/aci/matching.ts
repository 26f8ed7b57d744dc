import type { AciOrigin } from "./config.js";
import { type Dependency, type Pair, valueIn } from "./manifest.js";

/** Returns a name with its version, for messages. */
export function titleOf(name: string, labels: readonly Pair[]): string {
  return `${name}:${tagOf(labels)}`;
}

/** Returns the version label as a tag. Characters that a tag cannot have become `_`. */
export function tagOf(labels: readonly Pair[]): string {
  const version = valueIn(labels, "version") || "latest";
  return version.replace(/^\W|[^\w.+~-]/g, "_").slice(0, 128);
}

/**
 * Explains why an ACI is not the wanted one, or returns undefined if it is. The version `latest`
 * matches any. An ACI without an `os` or `arch` label suits every `platform`.
 */
export function mismatch(
  { manifest, id }: AciOrigin,
  wanted: Dependency,
  platform: readonly Pair[],
): string | undefined {
  if (manifest.name !== wanted.imageName) return `its name is ${manifest.name}`;
  const implied = platform.filter(
    ({ name }) => valueIn(manifest.labels, name) && valueIn(wanted.labels, name) === undefined,
  );
  for (const { name, value } of [...wanted.labels, ...implied]) {
    const actual = valueIn(manifest.labels, name);
    if (actual === value || (name === "version" && value === "latest")) continue;
    const quoted = (text: string): string => JSON.stringify(text.slice(0, 100));
    const found = actual === undefined ? "missing" : quoted(actual);
    return `its label ${name} is ${found}, not ${quoted(value)}`;
  }
  if (id.startsWith(wanted.imageID ?? "")) return undefined;
  return `its image ID is ${id}, not ${wanted.imageID}`;
}
