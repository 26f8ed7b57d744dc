import type { AbortOptions, ImageSource, ImageTarget } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import type { CredentialProvider, RegistryCredentials } from "./credentials.js";
import { Endpoint, type EndpointOptions } from "./endpoint.js";
import { parseReference, parseServer, tryParseServer } from "./parse-reference.js";
import { formatReference, type ImageReference } from "./reference.js";
import { discard, refusal } from "./response.js";
import { Backoff, type RetryOptions } from "./retry.js";
import { createSource, withMirrors } from "./source.js";
import { createTarget } from "./target.js";
import {
  createTransport,
  type HttpTransport,
  type TlsSettings,
  type TransportOptions,
} from "./transport.js";

const ENDPOINTS_MAX = 256;
const MOUNT_CANDIDATES_MAX = 3;

/** Options of {@link createRegistryClient}. */
export interface RegistryClientOptions extends TransportOptions {
  /** Default: anonymous access. A mirror's credentials are looked up under the mirror's own host. */
  readonly credentials?: CredentialProvider | undefined;
  /** Tried in order if `credentials` has none for a registry, or the registry refuses them. */
  readonly fallbackCredentials?: readonly CredentialProvider[] | undefined;
  /** Returns the certificates of a registry or mirror for each request. See `dockerCertificates`. */
  readonly tls?: ((registry: string) => Promise<TlsSettings> | TlsSettings) | undefined;
  /**
   * Mirrors by registry, tried in order before the registry itself, for pulls only. A mirror is
   * `HOST[:PORT]` or a URL: `{ "docker.io": ["https://mirror.example.com"] }`.
   */
  readonly mirrors?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly retry?: RetryOptions | undefined;
  /** Replaces the network. The caller closes it. `proxy`, `ca` and `idleTimeoutMs` are then unused. */
  readonly transport?: HttpTransport | undefined;
  /** The clock for token lifetimes, in milliseconds. Default: `Date.now`. */
  readonly now?: (() => number) | undefined;
}

/** Options of {@link RegistryClient.repository}. */
export interface RepositoryOptions {
  /** Images that may share blobs with the pushed one. Those of the same registry are mounted from. */
  readonly mountFrom?: readonly (string | ImageReference)[] | undefined;
}

/** One repository of a registry, to pass to the store's `pull`, `resolve` and `push`. */
export interface Repository extends ImageSource, ImageTarget {
  /** The digest in the name that opened the repository, or else its tag. */
  readonly reference: string;
  /**
   * Returns the pages of the index that lists a digest's referrers, at most eight. Rejects with
   * `not-found` if the registry lacks the referrers API.
   */
  getReferrers(digest: string, options: AbortOptions): Promise<Uint8Array[]>;
}

/** A client of the OCI distribution API. It caches tokens, so use one client per set of credentials. */
export interface RegistryClient extends AsyncDisposable {
  /** Opens the repository of an image name. It sends no request. */
  repository(name: string | ImageReference, options?: RepositoryOptions): Repository;
  /** Checks credentials with a registry and stores nothing. Rejects with `unauthorized` if refused. */
  login(registry: string, credentials: RegistryCredentials, options?: AbortOptions): Promise<void>;
  /** Checks that a registry answers, with a trusted certificate. It sends no credentials. */
  ping(registry: string, options?: AbortOptions): Promise<void>;
  /** Closes all connections. */
  close(): Promise<void>;
}

function createMirror(address: string, options: EndpointOptions): Endpoint {
  const host = tryParseServer(address);
  if (host !== undefined && address.replace(/\/$/, "").split("/").length === 1) {
    return new Endpoint(host, options);
  }
  if (host === undefined || !/^https?:\/\//i.test(address) || !URL.canParse(address)) {
    throw new ImageError("invalid-config", "invalid registry mirror", {
      hint: "write HOST[:PORT] or https://HOST[:PORT][/PATH], without credentials",
    });
  }
  const base = new URL(address);
  const path = base.pathname.replace(/\/$/, "");
  base.pathname = /\/v2(?:\/|$)/.test(path) ? `${path}/` : `${path}/v2/`;
  return new Endpoint(host, options, base);
}

function toReference(name: string | ImageReference): ImageReference {
  const reference = parseReference(typeof name === "string" ? name : formatReference(name));
  if (reference.scheme === undefined) return reference;
  throw new ImageError("invalid-reference", `${formatReference(reference)} is not in a registry`, {
    hint: "pull or load the ACI first; to push it, tag it with a registry's name",
  });
}

/**
 * Creates a registry client.
 *
 * @example
 * ```ts
 * const client = createRegistryClient({ credentials: dockerCredentials({ environment: process.env }) });
 * const repository = client.repository("localhost:5000/web:1");
 * await store.pull(repository, repository.reference);
 * await client.close();
 * ```
 */
export function createRegistryClient(options: RegistryClientOptions = {}): RegistryClient {
  const { insecure, retry, tls, now = Date.now } = options;
  const credentials = [options.credentials ?? [], options.fallbackCredentials ?? []].flat();
  const transport = options.transport ?? createTransport(options);
  const shared: EndpointOptions = { transport, credentials, tls, insecure, now };
  const endpoints = new Map<string, Endpoint>();
  const mirrors = new Map(
    Object.entries(options.mirrors ?? {}).map(([registry, addresses]) => [
      parseServer(registry),
      addresses.map((address) => createMirror(address, shared)),
    ]),
  );

  function endpointOf(registry: string): Endpoint {
    if (endpoints.size >= ENDPOINTS_MAX) endpoints.clear();
    if (!endpoints.has(registry)) endpoints.set(registry, new Endpoint(registry, shared));
    return endpoints.get(registry)!;
  }

  async function checkApi(endpoint: Endpoint, operation: string, { signal }: AbortOptions = {}) {
    await new Backoff(operation, retry, signal).run(async () => {
      const request = { method: "GET", path: "", scopes: [], operation, signal };
      const response = await endpoint.send(request);
      if (response.status !== 200) throw await refusal(response, operation);
      await discard(response);
    });
  }

  const close = async () => {
    if (options.transport === undefined) await transport.close();
  };

  return {
    repository(name, { mountFrom = [] } = {}) {
      const { registry, repository, tag, digest } = toReference(name);
      const location = { endpoint: endpointOf(registry), registry, repository, retry };
      const mirrorSources = (mirrors.get(registry) ?? []).map((endpoint) =>
        createSource({ ...location, endpoint, retry: { ...retry, attempts: 2, delayMsMax: 2000 } }),
      );
      const siblings = mountFrom
        .map(toReference)
        .filter((other) => other.registry === registry && other.repository !== repository)
        .map((other) => other.repository);
      return {
        reference: digest ?? tag!,
        ...withMirrors(mirrorSources, createSource(location)),
        ...createTarget(location, [...new Set(siblings)].slice(0, MOUNT_CANDIDATES_MAX)),
      };
    },

    async login(server, given, abort) {
      const endpoint = new Endpoint(parseServer(server), { ...shared, credentials: [() => given] });
      await checkApi(endpoint, `log in to ${endpoint.registry}`, abort);
    },

    async ping(server, abort) {
      const endpoint = new Endpoint(parseServer(server), { ...shared, credentials: [] });
      await checkApi(endpoint, `reach ${endpoint.registry}`, abort).catch((error: unknown) => {
        if (!ImageError.is(error) || error.code !== "unauthorized") throw error;
      });
    },

    close,
    [Symbol.asyncDispose]: close,
  };
}
