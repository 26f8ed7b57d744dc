import { readFile } from "node:fs/promises";
import type { PostBuild } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Environment, Warn } from "../context.js";

const PROXY_KINDS = ["http", "https", "ftp", "no", "all"];

async function readProxies(
  warn: Warn,
  environment: Environment,
): Promise<Readonly<Record<string, unknown>>> {
  const path = (await import("./docker-config.js")).dockerConfigPath({ environment });
  try {
    return JSON.parse((await readFile(path, "utf8")).trim() || "{}").proxies?.default ?? {};
  } catch (error) {
    // A parser's message would quote the file, which holds passwords.
    const { code = "not a JSON object" } = error as NodeJS.ErrnoException;
    const message = `cannot read the proxies in ${path}: ${code}`;
    if (code !== "ENOENT") warn({ code: "docker-config", message: harmless(message) });
    return {};
  }
}

/** Returns the arguments that Docker adds to a build: `SOURCE_DATE_EPOCH` and its configured proxies. */
export async function implicitBuildArgs(
  warn: Warn,
  environment: Environment,
): Promise<Record<string, string>> {
  const { SOURCE_DATE_EPOCH } = environment;
  const args: Record<string, string> = SOURCE_DATE_EPOCH ? { SOURCE_DATE_EPOCH } : {};
  const proxies = await readProxies(warn, environment);
  for (const kind of PROXY_KINDS) {
    const value = proxies[`${kind}Proxy`];
    if (typeof value !== "string" || value === "") continue;
    args[`${kind}_proxy`] = value;
    args[`${kind.toUpperCase()}_PROXY`] = value;
  }
  return args;
}

/** Returns the named contexts of a request. */
export function sentContexts(
  contexts: Readonly<Record<string, string>> = {},
): Pick<PostBuild, "contexts"> {
  const pairs = Object.entries(contexts).map(([name, value]) => [
    name,
    value.includes("://") ? value : "upload",
  ]);
  return pairs.length === 0 ? {} : { contexts: Object.fromEntries(pairs) };
}
