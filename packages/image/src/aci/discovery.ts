/** App Container Image Discovery (spec/discovery.md). */
import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";
import { type FinalResponse, sendFollowing } from "../registry/redirects.js";
import { discard, printable, readBody } from "../registry/response.js";
import type { HttpTransport } from "../registry/transport.js";
import type { Pair } from "./manifest.js";
import { OPENPGP_BYTES_MAX, type OpenPgpKey, readOpenPgpKeys } from "./openpgp.js";

const PAGE_BYTES_MAX = 512 * 1024;
/** The most templates or key URLs of one page that are tried. */
const URLS_MAX = 8;
/** The time limit for a page, a signature or a key. */
const DOCUMENT_MS = 60_000;

/** How to reach the servers. */
export interface DiscoveryOptions {
  readonly transport: HttpTransport;
  /** True if the URL may be contacted without TLS. Default: none may. */
  readonly allowsPlainHttp?: ((url: URL) => boolean) | undefined;
  /** Returns the port of a host's discovery pages, if it is not the default. */
  readonly portOf?: ((host: string) => number | undefined) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The URLs of an ACI and its signature. */
export interface Endpoint {
  readonly archive: URL;
  readonly signature: URL;
}

/** Returns a URL for messages. Its query may hold a secret. */
export const shown = (url: URL): string => printable(url.origin + url.pathname);

/** Sends a GET request. Returns undefined for a 4xx status. */
export async function get(url: URL, options: DiscoveryOptions): Promise<FinalResponse | undefined> {
  const { transport, signal, allowsPlainHttp = () => false } = options;
  const request = { url, method: "GET", signal };
  const response = await sendFollowing(transport, request, { allowsPlainHttp }).catch((error) => {
    if (ImageError.is(error)) throw error;
    const message = `cannot reach ${shown(url)}: ${printable(messageOf(error))}`;
    throw new ImageError("unavailable", message, { cause: error });
  });
  if (response.status === 200) return response;
  await discard(response);
  if (response.status >= 400 && response.status < 500) return undefined;
  throw new ImageError("unavailable", `${shown(url)} answered HTTP ${response.status}`);
}

/** Fetches a small file. Returns undefined for a 4xx status. */
export async function getDocument(
  url: URL,
  bytesMax: number,
  options: DiscoveryOptions,
): Promise<Buffer | undefined> {
  const timeout = new AbortController();
  const late = new ImageError("unavailable", `${shown(url)} did not answer within 60 s`);
  const timer = setTimeout(() => timeout.abort(late), DOCUMENT_MS);
  const signal = AbortSignal.any(
    [timeout.signal, options.signal].filter((one) => one !== undefined),
  );
  try {
    const response = await get(url, { ...options, signal });
    return response && (await readBody(response, bytesMax, shown(url)));
  } finally {
    clearTimeout(timer);
  }
}

/** Tries HTTPS first, even if plain HTTP is allowed. */
async function getPage(name: string, options: DiscoveryOptions): Promise<Buffer | undefined> {
  const [host = "", ...path] = name.split("/");
  const port = options.portOf?.(host);
  const address = `${host}${port ? `:${port}` : ""}/${path.join("/")}?ac-discovery=1`;
  if (!URL.canParse(`https://${address}`)) {
    throw new ImageError("invalid-reference", `cannot discover ${name}: ${host} is not a host`);
  }
  try {
    return await getDocument(new URL(`https://${address}`), PAGE_BYTES_MAX, options);
  } catch (error) {
    options.signal?.throwIfAborted();
    const plain = new URL(`http://${address}`);
    if (!ImageError.is(error) || error.cause === undefined) throw error;
    if (options.allowsPlainHttp?.(plain)) return getDocument(plain, PAGE_BYTES_MAX, options);
    throw new ImageError(error.code, error.message, {
      hint: /certificate/.test(error.message)
        ? "NODE_EXTRA_CA_CERTS names a file of further certificate authorities"
        : "for plain HTTP, list the host in flotillad's --insecure-registries, or give trust add --allow-http",
    });
  }
}

/** Returns the second word of each `<meta name=TAG content="PREFIX VALUE">` that covers `name`. */
async function metaValues(page: Buffer, tag: string, name: string): Promise<string[]> {
  const { Parser } = await import("htmlparser2");
  const values: string[] = [];
  new Parser({
    onopentag(element, attributes) {
      if (element !== "meta" || attributes["name"] !== tag) return;
      const [prefix = "", value] = (attributes["content"] ?? "").trim().split(/\s+/);
      if (value !== undefined && name.startsWith(prefix)) values.push(value);
    },
  }).end(page.toString());
  return values;
}

/** Asks the name's page and then its parents', until one has a tag that `convert` can use. */
async function walkUp<T>(
  name: string,
  tag: string,
  convert: (value: string) => T | undefined,
  options: DiscoveryOptions,
): Promise<T[]> {
  const parts = name.split("/");
  for (let length = parts.length; length > 0; length--) {
    const page = await getPage(parts.slice(0, length).join("/"), options);
    const values = page === undefined ? [] : await metaValues(page, tag, name);
    const usable = values.flatMap((value) => convert(value) ?? []);
    if (usable.length > 0) return usable.slice(0, URLS_MAX);
  }
  throw new ImageError("not-found", `cannot discover ${name}: no page has a usable ${tag} tag`, {
    hint: "its URL must be HTTPS, and may only use the variables name, version, os, arch and ext",
  });
}

function usableUrl(text: string, { allowsPlainHttp }: DiscoveryOptions): URL | undefined {
  const url = URL.canParse(text) && !/[{}]/.test(text) ? new URL(text) : undefined;
  const isAllowed =
    url?.protocol === "https:" || (url?.protocol === "http:" && allowsPlainHttp?.(url));
  return isAllowed ? url : undefined;
}

/** Finds the places of an ACI, in the order to try them. The first label of a name counts. */
export function discoverEndpoints(
  name: string,
  labels: readonly Pair[],
  options: DiscoveryOptions,
): Promise<Endpoint[]> {
  const render = (template: string, ext: string): URL | undefined => {
    const text = template.replace(/\{([^{}]*)\}/g, (whole, variable) => {
      if (variable === "name" || variable === "ext") return variable === "name" ? name : ext;
      const label = labels.find((each) => each.name === variable);
      return label ? encodeURIComponent(label.value).replaceAll("%2B", "+") : whole;
    });
    return usableUrl(text, options);
  };
  const convert = (template: string): Endpoint | undefined => {
    const [archive, signature] = [render(template, "aci"), render(template, "aci.asc")];
    return archive && signature && { archive, signature };
  };
  return walkUp(name, "ac-discovery", convert, options);
}

/** Fetches the public keys that a name's site offers. Only the user can decide to trust them. */
export async function discoverKeys(
  name: string,
  options: DiscoveryOptions,
): Promise<(OpenPgpKey & { readonly url: string })[]> {
  const found = new Map<string, OpenPgpKey & { readonly url: string }>();
  const convert = (text: string) => usableUrl(text, options);
  for (const url of await walkUp(name, "ac-discovery-pubkeys", convert, options)) {
    const file = await getDocument(url, OPENPGP_BYTES_MAX, options);
    if (file === undefined) throw new ImageError("not-found", `no keys at ${shown(url)}`);
    for (const key of await readOpenPgpKeys(file)) {
      found.set(key.fingerprint, { ...key, url: shown(url) });
    }
  }
  return [...found.values()];
}
