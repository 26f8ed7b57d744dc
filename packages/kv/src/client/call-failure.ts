import { type ServiceError, status } from "@grpc/grpc-js";
import { KV_ERRORS, KvError, type KvErrorCode } from "../api/errors.js";

/** A call that failed, and whether it certainly had no effect. */
export interface CallFailure {
  readonly error: KvError;
  /** The server never saw the call, or refused it before it did anything. */
  readonly unexecuted: boolean;
  /** The endpoint itself is at fault: it did not answer, or cannot serve now. */
  readonly endpointDown: boolean;
  /** Asking again, anyone, is in vain. */
  readonly permanent: boolean;
}

const CODE_OF_MESSAGE: ReadonlyMap<string, KvErrorCode> = new Map(
  Object.entries(KV_ERRORS).map(([code, [, message]]) => [message, code as KvErrorCode]),
);

/** Errors that a server gives before it has done anything with the request. */
const UNEXECUTED: ReadonlySet<KvErrorCode> = new Set([
  "no-leader",
  "not-capable",
  "too-many-requests",
  // Of changes of membership, checked before they are proposed.
  "unhealthy-cluster",
]);
/** Errors after which another member may do better. */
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
 * What grpc-js says of calls that never left, and of those that came to a server which was about to stop
 * (REFUSED_STREAM: nothing was done with them). Of one that did leave it tells as well how long its name
 * resolution took.
 */
const NEVER_SENT =
  /^(no connection established|name resolution failed|channel closed before call started|stream refused by server)|waiting for (name resolution|metadata filters|lb pick)/i;

/** What a failed call of grpc-js tells. */
export function grpcFailure(failure: unknown, address: string): CallFailure {
  const { code, details: told = "" } = (failure ?? {}) as Partial<ServiceError>;
  // Of OpenSSL's error the words, without its source files and numbers.
  const details = told
    .replace(/\.?\s*Resolution note:\s*$/, "")
    .replace(/\w+:error:\w+:SSL routines:[^:]*:([^:]+):[^\n]*\n/, "$1");
  // A watch's reason to cancel names the status too.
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
    // Far beyond the limit a server's gRPC library refuses the request before the server sees it.
    const error = new KvError("request-too-large", undefined, { cause: failure });
    return { error, unexecuted: true, endpointDown: false, permanent: true };
  }
  const neverSent = NEVER_SENT.test(details);
  const cause = { cause: failure };
  // etcd waits for its leader as long as the call may take, and may be the first to say so.
  if (code === status.DEADLINE_EXCEEDED || details === "context deadline exceeded") {
    const error = new KvError("timeout", `${address} did not respond in time`, cause);
    return { error, unexecuted: neverSent, endpointDown: true, permanent: false };
  }
  // What grpc-js makes of a server that hangs up on a client which does too much (ENHANCE_YOUR_CALM).
  if (code === status.UNAVAILABLE || /^Bandwidth exhausted/.test(details)) {
    const error = new KvError("unavailable", `${address}: ${details}`, cause);
    return { error, unexecuted: neverSent, endpointDown: true, permanent: false };
  }
  const kind: KvErrorCode = code === status.CANCELLED ? "cancelled" : "internal";
  const error = new KvError(kind, details === "" ? String(failure) : details, cause);
  return { error, unexecuted: false, endpointDown: false, permanent: PERMANENT.has(code) };
}

/** A failure of this side for whatever else was thrown. */
export function asCallFailure(thrown: unknown): CallFailure {
  if (typeof thrown === "object" && thrown !== null && "endpointDown" in thrown) {
    return thrown as CallFailure;
  }
  const error = KvError.is(thrown) ? thrown : new KvError("internal", String(thrown));
  return { error, unexecuted: false, endpointDown: false, permanent: true };
}
