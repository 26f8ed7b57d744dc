import { existsSync } from "node:fs";
import { access } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { ContainerError } from "../errors.js";

/** Relative to `dist/`, then to `src/helper/`. */
const SCRIPT_CANDIDATES = ["../helper/spawner.pl", "../../helper/spawner.pl"];

/** The path of `helper/container.pl` in this package. */
export function containerScript(): string | undefined {
  const beside = (candidate: string): URL =>
    new URL("container.pl", new URL(candidate, import.meta.url));
  return SCRIPT_CANDIDATES.map((candidate) => fileURLToPath(beside(candidate))).find(existsSync);
}

/** The path of the helper script in this package. */
export async function helperScript(): Promise<string> {
  for (const candidate of SCRIPT_CANDIDATES) {
    const path = fileURLToPath(new URL(candidate, import.meta.url));
    const isThere = await access(path).then(
      () => true,
      () => false,
    );
    if (isThere) return path;
  }
  throw new ContainerError("helper-unavailable", "helper/spawner.pl is missing from the package");
}
