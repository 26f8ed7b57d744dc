import type { Buffer } from "node:buffer";
import { type Agent, type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import type { PeerCertificate } from "node:tls";
import { dialAddress, isSecureUrl } from "../api/urls.js";

/** TLS options for an `https` request. Certificates and keys are PEM. */
export interface HttpTls {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly servername?: string;
  readonly rejectUnauthorized?: boolean;
  readonly checkServerIdentity?: (host: string, cert: PeerCertificate) => Error | undefined;
}

export interface HttpRequestOptions {
  readonly tls: HttpTls;
  /** Covers reading the response body too. */
  readonly timeoutMs: number;
  /** GET by default. Requests have no body. */
  readonly method?: "GET" | "POST";
  readonly headers?: Readonly<Record<string, string>>;
  /** A connection pool for the URL's scheme. By default, each request opens a connection. */
  readonly agent?: Agent;
  readonly signal?: AbortSignal;
}

/**
 * Sends an HTTP request to a member's URL (`http(s)://host:port` or `unix(s)://path`). Rejects on
 * timeout.
 */
export async function sendHttpRequest(
  url: string,
  path: string,
  { tls, timeoutMs, signal: given, ...options }: HttpRequestOptions,
): Promise<IncomingMessage> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = given ? AbortSignal.any([given, timeout]) : timeout;
  const request = { agent: false as const, ...placeOf(url), path, ...options, signal };
  return await new Promise((resolve, reject) => {
    const sent = isSecureUrl(url)
      ? requestHttps({ ...request, ...tls }, resolve)
      : requestHttp(request, resolve);
    sent.once("error", reject);
    sent.end();
  });
}

function placeOf(url: string): { host: string; port?: string; socketPath?: string } {
  const address = dialAddress(url);
  if (address.startsWith("unix:")) return { host: "localhost", socketPath: address.slice(5) };
  const { hostname, port } = new URL(url);
  return { host: hostname.replace(/^\[|\]$/g, ""), port };
}
