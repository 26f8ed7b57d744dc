import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ContainerError } from "../errors.js";

/** Relative to `dist/`, then to `src/helper/`. */
const DIRECTORIES = ["../helper", "../../helper"];

/** The path of `helper/container.pl` in this package. */
export function containerScript(): string | undefined {
  return findScript("container.pl");
}

/** The path of the helper script in this package. */
export async function helperScript(): Promise<string> {
  const path = findScript("spawner.pl");
  if (path !== undefined) return path;
  throw new ContainerError(
    "helper-unavailable",
    "helper/spawner.pl is missing from the package; in a bundle, keep @flotilla/container external, as with esbuild --external:@flotilla/container",
  );
}

function findScript(name: string): string | undefined {
  // A CommonJS bundle has no URL.
  const base: string | undefined = import.meta.url;
  if (!base) return undefined;
  const paths = DIRECTORIES.map((directory) =>
    fileURLToPath(new URL(`${directory}/${name}`, base)),
  );
  return paths.find(existsSync);
}
