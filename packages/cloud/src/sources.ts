import { createReadStream } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { parse } from "yaml";
import { USER_DATA_BYTES_MAX } from "./config/decode.js";
import { HOSTNAME, type Metadata } from "./config/parse.js";
import { isSshKey } from "./config/users.js";
import { CloudError } from "./errors.js";

const ATTEMPTS = 6;
const REQUEST_MS = 10_000;

/** Where user data comes from. There is no default source. */
export type Source =
  /** The path `-` is standard input. */
  | { readonly type: "file"; readonly path: string }
  /** A mounted OpenStack config drive, or cloud-init's NoCloud drive. */
  | { readonly type: "config-drive"; readonly path: string }
  | {
      /** An OpenStack metadata service. */
      readonly type: "metadata";
      readonly url: string;
      /** The first delay between six attempts, which then doubles. Default: 1000. */
      readonly retryDelayMs?: number;
    };

/** What a source provides. */
export interface UserData {
  /** The path or URL of the user data, for messages. */
  readonly name: string;
  readonly content: Uint8Array;
  readonly metadata: Metadata;
}

/** Reads the user data and metadata of a source. Throws `source`. */
export async function readSource(source: Source): Promise<UserData> {
  if (source.type === "file") {
    return {
      name: source.path,
      content: found(source.path, await readFile(source.path)),
      metadata: {},
    };
  }
  const isDrive = source.type === "config-drive";
  const nameOf = (path: string): string =>
    isDrive ? join(source.path, path) : `${source.url.replace(/\/+$/, "")}/${path}`;
  const read = (path: string): Promise<Buffer | undefined> =>
    isDrive ? readFile(nameOf(path)) : download(nameOf(path), source.retryDelayMs ?? 1000);
  const readJson = async (path: string): Promise<Record<string, unknown>> =>
    parseObject(nameOf(path), await read(path));

  const name = nameOf("openstack/latest/user_data");
  const userData = await read("openstack/latest/user_data");
  const noCloud = isDrive && userData === undefined ? await readNoCloud(source.path) : undefined;
  if (noCloud !== undefined) return noCloud;
  const content = found(name, userData);
  const { hostname, public_keys: keys } = await readJson("openstack/latest/meta_data.json");
  // OpenStack gives addresses only in its EC2-compatible tree.
  const ec2 = isDrive ? await readJson("ec2/latest/meta-data.json") : {};
  const addresses: Record<string, string> = {};
  for (const [variable, key] of [
    ["private_ipv4", "local-ipv4"],
    ["public_ipv4", "public-ipv4"],
  ] as const) {
    const text = String((isDrive ? ec2[key] : await read(`latest/meta-data/${key}`)) ?? "").trim();
    if (isIP(text) === 4) addresses[variable] = text;
  }
  return { name, content, metadata: { ...identityOf(hostname, keys), addresses } };
}

/** Returns undefined if the directory has no `user-data`. */
async function readNoCloud(directory: string): Promise<UserData | undefined> {
  const [name, metaName] = [join(directory, "user-data"), join(directory, "meta-data")];
  const content = await readFile(name);
  if (content === undefined) return undefined;
  const text = (await readFile(metaName))?.toString() ?? "";
  try {
    const meta = Object(parse(text, { schema: "failsafe", logLevel: "error" }));
    const hostname = meta["local-hostname"] ?? meta.hostname;
    return { name, content, metadata: identityOf(hostname, meta["public-keys"]) };
  } catch (cause) {
    throw new CloudError("source", `cannot read ${metaName}: it is not valid YAML`, { cause });
  }
}

/** `keys` is one text, or a list or mapping of texts. */
function identityOf(hostname: unknown, keys: unknown): Metadata {
  const texts = typeof keys === "string" ? [keys] : Object.values(keys ?? {}).flat();
  const lines = texts.flatMap((key) => String(key).split("\n"));
  return {
    hostname: typeof hostname === "string" && HOSTNAME.test(hostname) ? hostname : undefined,
    sshKeys: lines.map((line) => line.trim()).filter(isSshKey),
  };
}

function found(name: string, content: Buffer | undefined): Buffer {
  if (content === undefined) throw new CloudError("source", `cannot read ${name}: not found`);
  return content;
}

function parseObject(name: string, content: Buffer | undefined): Record<string, unknown> {
  try {
    return Object(JSON.parse(content?.toString() ?? "{}"));
  } catch (cause) {
    throw new CloudError("source", `cannot read ${name}: it is not valid JSON`, { cause });
  }
}

async function readFile(path: string): Promise<Buffer | undefined> {
  try {
    return await collect(path === "-" ? process.stdin : createReadStream(path));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new CloudError("source", `cannot read ${path}: ${messageOf(cause)}`, { cause });
  }
}

/** Retries failures that pass, because the network or the service may not be up yet at boot. */
async function download(url: string, delayMs: number): Promise<Buffer | undefined> {
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    throw new CloudError("source", `cannot read ${url}: it is not an HTTP or HTTPS URL`);
  }
  for (let attempt = 1; ; attempt++) {
    let isTransient = true;
    try {
      // A redirect would lead to a host that the user did not name.
      const signal = AbortSignal.timeout(REQUEST_MS);
      const response = await fetch(url, { redirect: "manual", signal });
      if (response.ok) return response.body ? await collect(response.body) : Buffer.alloc(0);
      await response.body?.cancel();
      if (response.status === 404) return undefined;
      isTransient = response.status >= 500 || response.status === 429;
      throw new Error(`HTTP status ${response.status}`);
    } catch (cause) {
      if (!isTransient || cause instanceof RangeError || attempt === ATTEMPTS) {
        const reason = messageOf((cause as Error).cause ?? cause);
        throw new CloudError("source", `cannot read ${url}: ${reason}`, { cause });
      }
    }
    await sleep(delayMs * 2 ** (attempt - 1));
  }
}

async function collect(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    if (size > USER_DATA_BYTES_MAX) throw new RangeError("it is larger than 1 MiB");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
