import { type IncomingHttpHeaders, type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import { ProviderError } from "../../providers/provider-error.js";
import type { TlsSettings } from "../credentials.js";

/** A page of 1,000 servers, which is Nova's default maximum, has about 2 MiB. */
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;

export interface HttpRequest {
  /** Completes "cannot …" in messages. */
  readonly action: string;
  readonly method: "GET" | "POST" | "DELETE";
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Undefined unless the body is JSON. */
  readonly json: unknown;
}

/** Sends one request, and follows no redirect. Without an answer it rejects with `unavailable`. */
export type Send = (request: HttpRequest) => Promise<HttpResponse>;

/** `timeoutMs` limits a whole request, from the name lookup to the end of the body. */
export function createSender({ verify, ...pems }: TlsSettings, timeoutMs: number): Send {
  let secureContext: SecureContext | undefined;
  return async ({ action, method, url, headers, body, signal }) => {
    const timeout = AbortSignal.timeout(timeoutMs);
    try {
      const isSecure = url.protocol === "https:";
      if (isSecure) secureContext ??= createSecureContext(pems);
      const options = {
        method,
        headers: {
          accept: "application/json",
          "user-agent": "flotilla",
          ...(body !== undefined && { "content-type": "application/json" }),
          ...headers,
        },
        // A server may close an idle connection just as a create is sent, leaving its result unknown.
        agent: false,
        signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
        ...(isSecure && { secureContext, rejectUnauthorized: verify }),
      };
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        (isSecure ? requestHttps : requestHttp)(url, options, resolve)
          .on("error", reject)
          .end(JSON.stringify(body));
      });
      const json = await readJson(response);
      return { status: response.statusCode ?? 0, headers: response.headers, json };
    } catch (error) {
      signal?.throwIfAborted();
      const { code = "", message } = error as NodeJS.ErrnoException;
      const reason = timeout.aborted ? `no answer within ${timeoutMs / 1000} s` : message || code;
      throw new ProviderError("unavailable", `cannot ${action}: ${url.origin}: ${reason.trim()}`, {
        hint: /CERT|UNABLE_TO_VERIFY/.test(code)
          ? "if the cloud has its own CA, name it with cacert in clouds.yaml or with OS_CACERT"
          : undefined,
      });
    }
  };
}

async function readJson(response: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    size += chunk.length;
    if (size > RESPONSE_BYTES_MAX) throw new RangeError("the response is larger than 16 MiB");
    chunks.push(chunk);
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch {
    return undefined;
  }
}
