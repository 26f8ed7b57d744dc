import type { RequestListener } from "node:http";
import { policyOf } from "../../access/connection-gate.js";
import type { AccessPolicy } from "../../access/types.js";
import { toKvError } from "../backend.js";
import { requestUrl } from "./request-url.js";

/** A complete HTTP response. */
export interface PlainResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Serves `/health`, `/metrics` and similar routes, independently of the HTTP version. */
export type StatusHandler = (method: string, url: URL) => Promise<PlainResponse>;

export function jsonResponse(status: number, body: unknown): PlainResponse {
  const headers = { "content-type": "application/json" };
  return { status, headers, body: `${JSON.stringify(body)}\n` };
}

/** Calls the handler if the caller's policy allows it. Never rejects. */
export async function statusResponse(
  handler: StatusHandler,
  request: { readonly method?: string | undefined; readonly url?: string | undefined },
  policy: AccessPolicy | undefined,
): Promise<PlainResponse> {
  if (policy?.features.includes("status") === false) {
    return jsonResponse(403, { error: policy.reason });
  }
  try {
    return await handler(request.method ?? "", requestUrl(request));
  } catch (error) {
    return jsonResponse(500, { error: toKvError(error).message });
  }
}

/** Serves the handler over HTTP/1. */
export function statusListener(handler: StatusHandler): RequestListener {
  return (request, response) => {
    void statusResponse(handler, request, policyOf(request.socket)).then(
      ({ status, headers, body }) => response.writeHead(status, headers).end(body),
    );
  };
}
