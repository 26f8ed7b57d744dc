import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../errors.js";
import type { Environment } from "../global-options.js";

/** The global options that a context holds, by their names in the program. */
export const CONTEXT_OPTIONS = [
  "endpoint",
  "token",
  "caFile",
  "certFile",
  "keyFile",
  "tunnel",
  "sshUsername",
] as const;

export function isContextOption(name: string): boolean {
  return (CONTEXT_OPTIONS as readonly string[]).includes(name);
}

/** The connection settings of one cluster. */
export type NamedContext = { readonly [K in (typeof CONTEXT_OPTIONS)[number]]?: string };

/** The clusters that this user knows, and the one in use. */
export interface Contexts {
  readonly current?: string;
  readonly contexts: Readonly<Record<string, NamedContext>>;
}

/** `$XDG_CONFIG_HOME/flotilla/contexts.json`, below `~/.config` by default. */
export function contextsPath(environment: Environment): string {
  const home = environment["XDG_CONFIG_HOME"] || join(environment["HOME"] || homedir(), ".config");
  return join(home, "flotilla", "contexts.json");
}

/** The directory beside the contexts file that has a folder for each stored certificate. */
export function certificatesDirectory(environment: Environment): string {
  return join(dirname(contextsPath(environment)), "certificates");
}

/** Reads the contexts file. A missing file means no contexts; an unreadable one is an error. */
export function readContexts(environment: Environment): Contexts {
  const path = contextsPath(environment);
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { contexts: {} };
    throw new CliError(`${path}: ${messageOf(error)}`, { cause: error });
  }
  try {
    const { current, contexts } = JSON.parse(text.replace(/^\uFEFF/, "")) as Contexts;
    return { ...(current === undefined ? {} : { current }), contexts: { ...contexts } };
  } catch (error) {
    throw new CliError(`${path}: ${messageOf(error)}`, {
      hint: "fix the file, or remove it and set the contexts again",
      cause: error,
    });
  }
}

/** Replaces the file atomically. Only its owner can read it, because it may contain tokens. */
export function writeContexts(environment: Environment, contexts: Contexts): void {
  const path = contextsPath(environment);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const next = `${path}.${process.pid}`;
  writeFileSync(next, `${JSON.stringify(contexts, null, 2)}\n`, { mode: 0o600 });
  renameSync(next, path);
}

/** Returns the named context, or else the current one. The result is empty if neither is set. */
export function chooseContext(environment: Environment, name: string | undefined): NamedContext {
  const { current, contexts } = readContexts(environment);
  const chosen = name ?? current;
  if (chosen === undefined) return {};
  const context = contexts[chosen];
  if (context !== undefined) return context;
  throw new CliError(`there is no context "${chosen}"`, {
    hint:
      `known contexts: ${Object.keys(contexts).join(", ") || "none"}; create one with ` +
      "flotilla context set",
    exitCode: 2,
  });
}
