import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { decodeText } from "@flotilla/internal";
import { ClientError } from "../index.js";

/** Environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** The settings that a context holds. Each is also a global option of `flotilla`. */
export const CONTEXT_OPTIONS = [
  "endpoint",
  "token",
  "caFile",
  "certFile",
  "keyFile",
  "tunnel",
  "sshUsername",
] as const;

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

/** Reads the contexts file. A missing file means no contexts; an unreadable one is an error. */
export function readContexts(environment: Environment): Contexts {
  const path = contextsPath(environment);
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { contexts: {} };
    throw new ClientError("bad-contexts-file", `${path}: ${(error as Error).message}`, {
      cause: error,
    });
  }
  const text = decodeText(
    bytes,
    path,
    (message, hint) => new ClientError("bad-contexts-file", message, { hint }),
  );
  try {
    const { current, contexts } = JSON.parse(text) as Contexts;
    return { ...(current === undefined ? {} : { current }), contexts: { ...contexts } };
  } catch (error) {
    throw new ClientError("bad-contexts-file", `${path}: ${(error as Error).message}`, {
      hint: "fix the file, or remove it and set the contexts again",
      cause: error,
    });
  }
}

/** Returns the named context, or else the current one. The result is empty if neither is set. */
export function chooseContext(environment: Environment, name: string | undefined): NamedContext {
  const { current, contexts } = readContexts(environment);
  const chosen = name ?? current;
  if (chosen === undefined) return {};
  const context = Object.hasOwn(contexts, chosen) ? contexts[chosen] : undefined;
  if (context !== undefined) return context;
  throw new ClientError("bad-context", `there is no context "${chosen}"`, {
    hint:
      `known contexts: ${Object.keys(contexts).join(", ") || "none"}; create one with ` +
      "flotilla context set",
  });
}
