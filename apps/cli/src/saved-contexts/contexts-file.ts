import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Contexts, contextsPath } from "@flotilla/client/context";
import type { Environment } from "../options/global-options.js";

/** The directory beside the contexts file that has a folder for each stored certificate. */
export function certificatesDirectory(environment: Environment): string {
  return join(dirname(contextsPath(environment)), "certificates");
}

/** Replaces the file atomically. Only its owner can read it, because it may contain tokens. */
export function writeContexts(environment: Environment, contexts: Contexts): void {
  const path = contextsPath(environment);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const next = `${path}.${process.pid}`;
  writeFileSync(next, `${JSON.stringify(contexts, null, 2)}\n`, { mode: 0o600 });
  renameSync(next, path);
}
