import { type ServiceError, status } from "@grpc/grpc-js";
import { KV_ERRORS, KvError, type KvErrorCode } from "../api/errors.js";

/** A call that failed, and whether it certainly had no effect. */
export interface CallFailure {
  readonly error: KvError;
  /** The server never received the call, or rejected it before executing anything. */
  readonly unexecuted: boolean;
  /** The endpoint did not respond, or cannot serve requests now. */
  readonly endpointDown: boolean;
  /** A retry cannot succeed on any endpoint. */
  readonly permanent: boolean;
}

const CODE_OF_MESSAGE: ReadonlyMap<string, KvErrorCode> = new Map(
  Object.entries(KV_ERRORS).map(([code, [, message]]) => [message, code as KvErrorCode]),
);

/** Errors that a server returns before executing the request. */
const UNEXECUTED: ReadonlySet<KvErrorCode> = new Set([
  "no-leader",
  "not-capable",
  "too-many-requests",
  // Membership changes are checked for this before they are proposed.
  "unhealthy-cluster",
]);
/** Errors after which another member may succeed. */
const ENDPOINT_DOWN: ReadonlySet<KvErrorCode> = new Set([
  "no-leader",
  "stopped",
  "unavailable",
  "timeout",
  "learner-not-supported",
  "not-capable",
]);

const PERMANENT: ReadonlySet<status | undefined> = new Set([
  status.INVALID_ARGUMENT,
  status.OUT_OF_RANGE,
  status.NOT_FOUND,
  status.PERMISSION_DENIED,
  status.UNAUTHENTICATED,
  status.UNIMPLEMENTED,
]);

/**
 * Matches grpc-js's messages for calls that were never sent, or that a stopping server refused
 * unprocessed (REFUSED_STREAM). Messages for sent calls can mention name resolution too, to report
 * how long it took.
 */
const NEVER_SENT =
  /^(no connection established|name resolution failed|channel closed before call started|stream refused by server)|waiting for (name resolution|metadata filters|lb pick)/i;

/** Classifies a grpc-js error. */
export function grpcFailure(failure: unknown, address: string): CallFailure {
  const { code, details: rawDetails = "" } = (failure ?? {}) as Partial<ServiceError>;
  // Keep only the reason from an OpenSSL error, without source files and codes.
  const details = rawDetails
    .replace(/\.?\s*Resolution note:\s*$/, "")
    .replace(/\w+:error:\w+:SSL routines:[^:]*:([^:]+):[^\n]*\n/, "$1");
  // A watch's cancel reason has the gRPC status as a prefix.
  const message = details.replace(/^rpc error: code = \w+ desc = /, "");
  // An authorizer adds its reason to etcd's message.
  const isDenied = message.startsWith(`${KV_ERRORS["permission-denied"][1]}: `);
  const known = isDenied ? "permission-denied" : CODE_OF_MESSAGE.get(message);
  if (known !== undefined) {
    return {
      error: new KvError(known, message),
      unexecuted: UNEXECUTED.has(known),
      endpointDown: ENDPOINT_DOWN.has(known),
      permanent: PERMANENT.has(code),
    };
  }
  if (code === status.RESOURCE_EXHAUSTED && /larger than max/i.test(details)) {
    // The server's gRPC library rejects a request far above the limit before the handler runs.
    const error = new KvError("request-too-large", undefined, { cause: failure });
    return { error, unexecuted: true, endpointDown: false, permanent: true };
  }
  const neverSent = NEVER_SENT.test(details);
  const cause = { cause: failure };
  // etcd waits for a leader until the call's deadline, and may report the timeout first.
  if (code === status.DEADLINE_EXCEEDED || details === "context deadline exceeded") {
    const error = new KvError("timeout", `${address} did not respond in time`, cause);
    return { error, unexecuted: neverSent, endpointDown: true, permanent: false };
  }
  // grpc-js reports ENHANCE_YOUR_CALM (disconnected for overload) as "Bandwidth exhausted".
  if (code === status.UNAVAILABLE || /^Bandwidth exhausted/.test(details)) {
    const error = new KvError("unavailable", `${address}: ${details}`, cause);
    return { error, unexecuted: neverSent, endpointDown: true, permanent: false };
  }
  const kind: KvErrorCode = code === status.CANCELLED ? "cancelled" : "internal";
  const error = new KvError(kind, details === "" ? String(failure) : details, cause);
  return { error, unexecuted: false, endpointDown: false, permanent: PERMANENT.has(code) };
}

/** Returns a CallFailure unchanged, and wraps any other error as a permanent local failure. */
export function asCallFailure(thrown: unknown): CallFailure {
  if (typeof thrown === "object" && thrown !== null && "endpointDown" in thrown) {
    return thrown as CallFailure;
  }
  const error = KvError.is(thrown) ? thrown : new KvError("internal", String(thrown));
  return { error, unexecuted: false, endpointDown: false, permanent: true };
}
