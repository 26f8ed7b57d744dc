import type { ServerResponse } from "node:http";
import type { ErrorBody } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { KvError, type KvErrorCode } from "@flotilla/kv";
import { NodeError, type NodeErrorCode } from "../errors.js";
import { filteredError, filteredValue } from "./response-filter.js";
import type { JsonResponse } from "./responses.js";

const STATUS: Partial<Record<NodeErrorCode, number>> = {
  "bad-request": 400,
  "bad-unit": 400,
  "unknown-unit": 404,
  "not-found": 404,
  "unit-differs": 409,
  "duplicate-machine": 409,
  "membership-conflict": 409,
  "machine-removed": 403,
  "volume-conflict": 409,
  "update-conflict": 409,
  "pool-conflict": 409,
  "project-conflict": 409,
  "deployment-in-progress": 409,
  "plan-changed": 409,
  "not-accepted": 409,
  "store-in-use": 409,
  "not-launched": 409,
  "forbidden-origin": 403,
  unauthenticated: 401,
  "not-allowed": 403,
  "needs-manager": 403,
  compacted: 410,
  "machine-unreachable": 502,
  "store-unavailable": 503,
};

/** Errors with which a reachable store rejects a request. */
const REFUSALS: Partial<Record<KvErrorCode, { readonly status: number; readonly hint?: string }>> =
  {
    "request-too-large": { status: 413 },
    "no-space": {
      status: 507,
      hint:
        "run flotilla doctor to find a full disk; if there is none, the store has reached " +
        "its quota: delete keys that are no longer needed",
    },
  };

/** Sends an error response, or closes the connection if the headers were already sent. */
export function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const [status, body] = describeError(error);
  writeJson(response, status, { error: filteredError(response, body.error) });
}

/** Sends the body that the route declares. */
export function sendJson<T>(response: JsonResponse<T>, status: number, body: NoInfer<T>): void {
  writeJson(response, status, filteredValue(response, body));
}

function writeJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(`${JSON.stringify(body)}\n`);
}

/** Maps an error to an HTTP status and body. */
export function describeError(error: unknown): [status: number, body: ErrorBody] {
  if (NodeError.is(error)) {
    const { code, reason, message, hint, diagnostics, consequences } = error;
    return [
      STATUS[code] ?? 500,
      {
        error: {
          code,
          ...(reason === undefined ? {} : { reason }),
          message,
          ...(hint === undefined ? {} : { hint }),
          ...(diagnostics === undefined ? {} : { diagnostics }),
          ...(consequences === undefined ? {} : { consequences }),
        },
      },
    ];
  }
  const refusal = KvError.is(error) ? REFUSALS[error.code] : undefined;
  if (refusal !== undefined) {
    const { status, hint } = refusal;
    const message = `the store rejected the request: ${messageOf(error)}`;
    return [status, { error: { code: "bad-request", message, ...(hint && { hint }) } }];
  }
  if (KvError.is(error) || isTimeout(error)) {
    const message = `the store request failed: ${messageOf(error)}`;
    const hint = "check that a majority of the store's members is up";
    return [503, { error: { code: "store-unavailable", message, hint } }];
  }
  return [500, { error: { code: "failed", message: messageOf(error) } }];
}

function isTimeout(error: unknown): boolean {
  return error instanceof DOMException && ["TimeoutError", "AbortError"].includes(error.name);
}
