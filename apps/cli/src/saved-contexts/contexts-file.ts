import { dirname, join } from "node:path";
import { type Contexts, contextsPath } from "@flotilla/client/internal/context";
import { replaceFileSync } from "@flotilla/internal/node";
import type { Environment } from "../options/global-options.js";

/** The directory beside the contexts file that has a folder for each stored certificate. */
export function certificatesDirectory(environment: Environment): string {
  return join(dirname(contextsPath(environment)), "certificates");
}

/** Saves the contexts, which may contain tokens. */
export function writeContexts(environment: Environment, contexts: Contexts): void {
  writePrivateFile(contextsPath(environment), `${JSON.stringify(contexts, null, 2)}\n`);
}

/** Replaces a file of the user's configuration durably. Only its owner can read it. */
export function writePrivateFile(path: string, text: string): void {
  replaceFileSync(path, text, { directoryMode: 0o700, temporary: `${path}.${process.pid}` });
}
