import { abortable } from "../concurrency/signals.js";
import { ImageError } from "../errors.js";
import { type Challenge, parseChallenge } from "./challenge.js";
import type { CredentialProvider } from "./credentials.js";
import { isListed, isLoopback } from "./hosts.js";
import { type FinalResponse, type RepeatableRequest, sendFollowing } from "./redirects.js";
import { DOCKER_HUB } from "./reference.js";
import { describeResponse, discard } from "./response.js";
import { isCertificateError, throwIfTransient } from "./retry.js";
import { basicAuthorization, fetchToken } from "./token.js";
import type { HttpTransport } from "./transport.js";

const AUTHORIZATIONS_MAX = 256;

/** Dependencies of an {@link Endpoint}. */
export interface EndpointOptions {
  readonly transport: HttpTransport;
  readonly credentials: CredentialProvider | undefined;
  readonly insecure: readonly string[] | undefined;
  readonly now: () => number;
}

/** A request to the distribution API. */
export interface ApiRequest extends Omit<RepeatableRequest, "url"> {
  /** A path below `/v2/`, or an upload URL that the registry returned. */
  readonly path: string | URL;
  /** Token scopes, such as `repository:library/nginx:pull`. */
  readonly scopes: readonly string[];
  /** Completes the sentence "cannot …". */
  readonly operation: string;
}

interface Authorization {
  readonly value: string | undefined;
  readonly expiresAt: number;
  readonly anonymous: boolean;
  /** The token service's reason, if it refused. */
  readonly refused?: string;
}

/** Stops waiting for a shared promise on abort, without cancelling it for other callers. */
function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return signal ? abortable(promise, signal) : promise;
}

/** One registry or mirror: its URL scheme, its authentication challenge and its cached tokens. */
export class Endpoint {
  /** The normalised host, under which credentials are looked up. */
  readonly registry: string;
  readonly #options: EndpointOptions;
  readonly #address: URL;
  readonly #authorizations = new Map<string, Promise<Authorization>>();
  #base: URL | undefined;
  #challenge: Challenge | undefined;

  /** `base` is the API root of a mirror whose URL names a scheme. */
  constructor(registry: string, options: EndpointOptions, base?: URL) {
    this.registry = registry;
    this.#options = options;
    const host = registry === DOCKER_HUB ? "registry-1.docker.io" : registry;
    this.#address = base ?? new URL(`https://${host}/v2/`);
    if (base !== undefined || !this.#allowsPlainHttp(this.#address)) this.#base = this.#address;
  }

  /** A remote registry must not steer requests to this machine's plain HTTP services. */
  readonly #allowsPlainHttp = (url: URL): boolean =>
    isListed(this.#address, this.#options.insecure) ||
    isListed(url, this.#options.insecure) ||
    (isLoopback(this.#address) && isLoopback(url));

  /** Prefers TLS on hosts that may also use plain HTTP. */
  async #probe(signal: AbortSignal | undefined): Promise<URL> {
    const probe = async (url: URL) => {
      const response = await this.#options.transport.request({
        url,
        method: "GET",
        headers: {},
        signal,
      });
      await discard(response);
      this.#challenge ??= parseChallenge(response.headers["www-authenticate"]);
      return url;
    };
    return probe(this.#address).catch((error: unknown) => {
      if (isCertificateError(error) || signal?.aborted) throw error;
      return probe(new URL(`http://${this.registry}/v2/`));
    });
  }

  async #authenticate(challenge: Challenge, scopes: readonly string[]): Promise<Authorization> {
    const { transport, now } = this.#options;
    const credentials = await this.#options.credentials?.(this.registry);
    const anonymous = credentials === undefined;
    const lasting = { anonymous, expiresAt: Number.POSITIVE_INFINITY };
    if (credentials && "registryToken" in credentials) {
      return { ...lasting, value: `Bearer ${credentials.registryToken}` };
    }
    if (challenge.scheme === "basic") {
      const usable = credentials !== undefined && "password" in credentials;
      const value = usable
        ? basicAuthorization(credentials.username, credentials.password)
        : undefined;
      return { ...lasting, value };
    }
    const startedAt = now();
    const result = await fetchToken({
      transport,
      registry: this.#base!,
      challenge,
      scopes,
      credentials,
      allowsPlainHttp: this.#allowsPlainHttp,
    });
    if ("refused" in result) return { anonymous, value: undefined, expiresAt: 0, ...result };
    // Renew early, so that a token does not expire on its way to the registry.
    const expiresAt = startedAt + result.lifetimeMs * 0.9;
    return { anonymous, value: `Bearer ${result.token}`, expiresAt };
  }

  /** Returns the cached authorization unless it has expired or is the one that was `rejected`. */
  async #authorization(
    scopes: readonly string[],
    rejected?: Authorization,
  ): Promise<Authorization | undefined> {
    const challenge = this.#challenge;
    if (challenge === undefined) return undefined;
    const key = scopes.join(" ");
    const cached = this.#authorizations.get(key);
    const current = await cached?.catch(() => undefined);
    if (current && current !== rejected && current.expiresAt > this.#options.now()) return current;
    // Concurrent requests share one renewal.
    const renewed = this.#authorizations.get(key);
    if (renewed !== undefined && renewed !== cached) return renewed;
    if (this.#authorizations.size >= AUTHORIZATIONS_MAX) this.#authorizations.clear();
    const asked = rejected ? (challenge.parameters.get("scope")?.match(/\S+/g) ?? []) : [];
    const pending = this.#authenticate(challenge, [...new Set([...scopes, ...asked])]);
    this.#authorizations.set(key, pending);
    return pending;
  }

  /**
   * Sends one request, answering an authentication challenge if there is one.
   *
   * @throws ImageError `unauthorized`; network and transient errors are the caller's to retry.
   */
  async send(request: ApiRequest): Promise<FinalResponse> {
    const { path, scopes, signal } = request;
    this.#base ??= await this.#probe(signal);
    const { origin } = this.#base;
    const url = new URL(path, this.#base);
    let authorization = await unlessAborted(this.#authorization(scopes), signal);
    for (let renewed = false; ; renewed = true) {
      if (authorization?.refused) throw this.#denied(request, authorization, authorization.refused);
      const value = authorization?.value;
      const response = await sendFollowing(
        this.#options.transport,
        { ...request, url },
        {
          allowsPlainHttp: this.#allowsPlainHttp,
          authorization: value === undefined ? undefined : { origin, value },
        },
      );
      await throwIfTransient(response);
      // A challenge from a redirect target is never answered (CVE-2020-15157).
      if (response.url.origin !== origin || ![401, 403].includes(response.status)) return response;
      const reason = await describeResponse(response);
      this.#challenge = parseChallenge(response.headers["www-authenticate"]) ?? this.#challenge;
      // ECR answers 403 to expired credentials, so both statuses lead to one renewal.
      if (renewed || this.#challenge === undefined) {
        throw this.#denied(request, authorization, reason);
      }
      authorization = await unlessAborted(this.#authorization(scopes, authorization), signal);
    }
  }

  #denied(request: ApiRequest, used: Authorization | undefined, reason: string): ImageError {
    const named = request.scopes.length > 0;
    const anonymous = used === undefined || used.anonymous;
    const cause = anonymous
      ? `${this.registry} requires a login${named ? ", or the repository does not exist" : ""}`
      : `${this.registry} refused the credentials${named ? " for this repository" : ""}`;
    return new ImageError("unauthorized", `cannot ${request.operation}: ${cause} (${reason})`, {
      hint: named
        ? `check the name, and log in to ${this.registry} with an account that has access`
        : "check the user name and the password or access token",
    });
  }
}
