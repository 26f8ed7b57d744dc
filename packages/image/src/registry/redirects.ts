import type { Readable } from "node:stream";
import { ImageError } from "../errors.js";
import { discard, printable } from "./response.js";
import type { HttpResponse, HttpTransport } from "./transport.js";

const REDIRECTS_MAX = 10;

/** A request that can be sent more than once. */
export interface RepeatableRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Bytes, or a function that opens a new stream for each attempt. */
  readonly body?: Uint8Array | (() => Readable) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A response and the URL that produced it after redirects. */
export interface FinalResponse extends HttpResponse {
  readonly url: URL;
}

/** Limits on where a request and its credentials may go. */
export interface RedirectPolicy {
  /** True if the URL may be contacted without TLS. */
  readonly allowsPlainHttp: (url: URL) => boolean;
  /** An `Authorization` value and the only origin that receives it. */
  readonly authorization?: { readonly origin: string; readonly value: string } | undefined;
  /** Refuse redirects to other origins, because the body holds a secret. */
  readonly sameOrigin?: boolean;
}

/** Resolves a URL from a response header. */
export function resolveLocation(location: string | undefined, base: URL): URL {
  if (location !== undefined && URL.canParse(location, base.href)) return new URL(location, base);
  throw new ImageError(
    "registry",
    `${base.host} sent a missing or invalid URL: "${printable(location ?? "")}"`,
  );
}

/** Sends a request and follows up to ten redirects. */
export async function sendFollowing(
  transport: HttpTransport,
  request: RepeatableRequest,
  policy: RedirectPolicy,
): Promise<FinalResponse> {
  const { method, signal } = request;
  let url = request.url;
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    if (url.protocol !== "https:" && !(url.protocol === "http:" && policy.allowsPlainHttp(url))) {
      const message = `refusing to contact ${url.protocol}//${url.host} without TLS`;
      throw new ImageError("registry", message, {
        hint: "list the host as insecure to allow plain HTTP",
      });
    }
    const headers: Record<string, string> = { "user-agent": "flotilla", ...request.headers };
    if (policy.authorization?.origin === url.origin) {
      headers["authorization"] = policy.authorization.value;
    }
    const body = typeof request.body === "function" ? request.body() : request.body;
    const response = await transport.request({ url, method, headers, body, signal }).finally(() => {
      // A server may answer before it has read the whole body.
      if (body !== undefined && !(body instanceof Uint8Array)) body.destroy();
    });
    const keepsMethod = response.status === 307 || response.status === 308;
    const isRead = method === "GET" || method === "HEAD";
    if (!keepsMethod && !(isRead && [301, 302, 303].includes(response.status))) {
      return { ...response, url };
    }
    await discard(response);
    url = resolveLocation(response.headers["location"], url);
    if (policy.sameOrigin && url.origin !== request.url.origin) {
      throw new ImageError(
        "registry",
        `refusing to follow a redirect from ${request.url.host} to ${url.host} with credentials`,
      );
    }
  }
  throw new ImageError(
    "registry",
    `${request.url.host} redirected more than ${REDIRECTS_MAX} times`,
  );
}
