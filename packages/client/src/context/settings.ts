import { readFileSync } from "node:fs";
import type { ConnectionOptions } from "../index.js";
import { ClientError } from "../index.js";
import {
  CONTEXT_OPTIONS,
  chooseContext,
  type Environment,
  type NamedContext,
} from "./contexts-file.js";

/** Settings that the caller gives explicitly, and the name of a saved context to use. */
export type GivenSettings = NamedContext & { readonly context?: string | undefined };

/**
 * Merges connection settings. The precedence is: given settings, a context named among them, the
 * environment, a context named there, the current context. A token must not reach another cluster, so
 * a given context hides the environment, and any endpoint hides the current context.
 */
export function resolveSettings(
  environment: Environment,
  { context, ...given }: GivenSettings = {},
): NamedContext {
  if (context !== undefined) return { ...chooseContext(environment, context), ...given };
  const variables = CONTEXT_OPTIONS.map((name) => [name, variable(environment, name)]);
  const own: NamedContext = {
    ...Object.fromEntries(variables.filter(([, value]) => value)),
    ...given,
  };
  const named = variable(environment, "context");
  if (named === undefined && own.endpoint !== undefined) return own;
  return { ...chooseContext(environment, named), ...own };
}

/** Reads `caFile` from `FLOTILLA_CA_FILE`, or else from `FLEETCTL_CA_FILE`. An empty value is unset. */
function variable(environment: Environment, setting: string): string | undefined {
  const name = setting.replace(/[A-Z]/g, "_$&").toUpperCase();
  return environment[`FLOTILLA_${name}`] || environment[`FLEETCTL_${name}`] || undefined;
}

/** Returns the token and TLS settings of a connection, reading the PEM files. */
export function readCredentials(options: NamedContext): Pick<ConnectionOptions, "token" | "tls"> {
  const { token, caFile, certFile, keyFile } = options;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new ClientError("bad-context", "--cert-file and --key-file must be given together");
  }
  const tls = {
    ...(caFile === undefined ? {} : { ca: read("--ca-file", caFile) }),
    ...(certFile === undefined ? {} : { cert: read("--cert-file", certFile) }),
    ...(keyFile === undefined ? {} : { key: read("--key-file", keyFile) }),
  };
  return { token, tls };
}

function read(option: string, file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new ClientError("bad-context", `${option}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}
