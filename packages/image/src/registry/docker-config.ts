import { randomUUID } from "node:crypto";
import { readFile, realpath } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { decodeText } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import * as v from "valibot";
import { ImageError } from "../errors.js";
import {
  type CredentialHelper,
  eraseFromHelper,
  getFromHelper,
  storeInHelper,
} from "./credential-helper.js";
import type { CredentialProvider, RegistryCredentials } from "./credentials.js";
import { parseServer, tryParseServer } from "./parse-reference.js";
import { DOCKER_HUB } from "./reference.js";

/** Location of Docker's `config.json` and the environment of its credential helpers. */
export interface DockerConfigOptions {
  /** Usually `process.env`. It supplies `DOCKER_CONFIG`, `HOME` and the helpers' `PATH`. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Default: `$DOCKER_CONFIG/config.json`, or else `~/.docker/config.json`. */
  readonly path?: string | undefined;
}

const text = v.nullish(v.string());
const AuthEntry = v.looseObject({
  auth: text,
  username: text,
  password: text,
  identitytoken: text,
  registrytoken: text,
});
const DockerConfig = v.looseObject({
  auths: v.nullish(v.record(v.string(), AuthEntry)),
  credHelpers: v.nullish(v.record(v.string(), v.string())),
  credsStore: text,
});
type DockerConfig = v.InferOutput<typeof DockerConfig>;

/** Returns the path of Docker's `config.json`. */
export function dockerConfigPath({ path, environment }: DockerConfigOptions): string {
  const directory =
    environment["DOCKER_CONFIG"] || join(environment["HOME"] || homedir(), ".docker");
  return path ?? join(directory, "config.json");
}

function invalid(path: string, reason: string): ImageError {
  return new ImageError("invalid-config", `cannot read registry credentials in ${path}: ${reason}`);
}

async function readConfig(path: string): Promise<DockerConfig> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return new Uint8Array();
    throw invalid(path, error.message);
  });
  const content = decodeText(
    bytes,
    path,
    (message, hint) => new ImageError("invalid-config", message, { hint }),
  );
  let json: unknown;
  try {
    json = JSON.parse(content.trim() || "{}");
  } catch {
    // The parser's message quotes the file, which holds passwords.
    throw invalid(path, "the file is not valid JSON");
  }
  const result = v.safeParse(DockerConfig, json);
  if (result.success && !Array.isArray(json)) return json as DockerConfig;
  const field = result.issues && v.getDotPath(result.issues[0]);
  throw invalid(path, `${field ?? "the top-level value"} has the wrong type`);
}

async function writeConfig(link: string, config: DockerConfig): Promise<void> {
  const path = await realpath(link).catch(() => link);
  const text = `${JSON.stringify(config, undefined, "\t")}\n`;
  await replaceFile(path, text, { directoryMode: 0o700, temporary: `${path}.${randomUUID()}` });
}

/** Docker files Docker Hub under the address of its first API. */
function serverKey(registry: string): string {
  return registry === DOCKER_HUB ? "https://index.docker.io/v1/" : registry;
}

/** Keys that name the registry, best first. Keys may be URLs; podman's `HOST/REPOSITORY` are skipped. */
function keysFor(record: object | null | undefined, registry: string): string[] {
  const exact = serverKey(registry);
  return Object.keys(record ?? {})
    .filter((key) => tryParseServer(key) === registry && !/^[^/]+\/(?!\/|v[12]\/?$)./.test(key))
    .sort((a, b) => Number(b === exact) - Number(a === exact));
}

function helperFor(
  config: DockerConfig,
  registry: string,
  { environment }: DockerConfigOptions,
): CredentialHelper | undefined {
  const [key] = keysFor(config.credHelpers, registry);
  const name = key === undefined ? config.credsStore : config.credHelpers?.[key];
  return name ? { name, environment } : undefined;
}

function fromFile(
  config: DockerConfig,
  registry: string,
  path: string,
): RegistryCredentials | undefined {
  for (const key of keysFor(config.auths, registry)) {
    const { auth, username, password, identitytoken, registrytoken } = config.auths![key]!;
    if (registrytoken) return { registryToken: registrytoken };
    if (identitytoken) return { identityToken: identitytoken };
    if (auth) {
      const pair = Buffer.from(auth, "base64").toString();
      const colon = pair.indexOf(":");
      if (colon < 0) throw invalid(path, `auths.${key}.auth is not USER:PASSWORD in base64`);
      return { username: pair.slice(0, colon), password: pair.slice(colon + 1) };
    }
    if (username && password) return { username, password };
  }
  return undefined;
}

/**
 * Reads credentials as Docker does: `credHelpers`, then `credsStore`, then `auths`. The file is read
 * on every call, so a new login takes effect at once. A missing file means anonymous access.
 */
export function dockerCredentials(options: DockerConfigOptions): CredentialProvider {
  return async (server) => {
    const registry = parseServer(server);
    const path = dockerConfigPath(options);
    const config = await readConfig(path);
    const helper = helperFor(config, registry, options);
    const stored = helper && (await getFromHelper(helper, serverKey(registry)));
    return stored ?? fromFile(config, registry, path);
  };
}

function toEntry(credentials: RegistryCredentials): v.InferOutput<typeof AuthEntry> {
  if ("registryToken" in credentials) return { registrytoken: credentials.registryToken };
  if ("identityToken" in credentials) return { identitytoken: credentials.identityToken };
  return {
    auth: Buffer.from(`${credentials.username}:${credentials.password}`).toString("base64"),
  };
}

/**
 * Saves credentials in the configured helper, or else in `config.json` with mode 0600. Other
 * settings in the file are kept. The result names the helper; without one, the secret is unencrypted.
 */
export async function saveDockerCredentials(
  server: string,
  credentials: RegistryCredentials,
  options: DockerConfigOptions,
): Promise<{ readonly path: string; readonly helper?: string }> {
  const registry = parseServer(server);
  const path = dockerConfigPath(options);
  const config = await readConfig(path);
  const helper = helperFor(config, registry, options);
  const useHelper = helper !== undefined && !("registryToken" in credentials);
  if (useHelper) await storeInHelper(helper, serverKey(registry), credentials);
  const auths = { ...config.auths };
  for (const key of keysFor(auths, registry)) delete auths[key];
  auths[serverKey(registry)] = useHelper ? {} : toEntry(credentials);
  await writeConfig(path, { ...config, auths });
  return useHelper ? { path, helper: `docker-credential-${helper.name}` } : { path };
}

/** Removes a registry's credentials. Returns false if there were none. */
export async function removeDockerCredentials(
  server: string,
  options: DockerConfigOptions,
): Promise<boolean> {
  const registry = parseServer(server);
  const path = dockerConfigPath(options);
  const config = await readConfig(path);
  const helper = helperFor(config, registry, options);
  const erased = helper !== undefined && (await eraseFromHelper(helper, serverKey(registry)));
  const keys = keysFor(config.auths, registry);
  for (const key of keys) delete config.auths![key];
  if (keys.length > 0) await writeConfig(path, config);
  return erased || keys.length > 0;
}
