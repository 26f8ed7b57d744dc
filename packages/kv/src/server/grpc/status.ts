import { Buffer } from "node:buffer";
import type { StatusName } from "@flotilla/kv-client";
import { toKvError } from "../backend.js";
import { encodeHeaders } from "../http2/hpack/encoder.js";

/** gRPC's status codes on the wire; 0 is success. */
const CODES: Readonly<Record<StatusName, number>> = {
  Cancelled: 1,
  Unknown: 2,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  OutOfRange: 11,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  DataLoss: 15,
  Unauthenticated: 16,
};

/** A gRPC protocol error, raised before the call reaches a service. Messages follow grpc-go. */
export class CallError extends Error {
  readonly status: StatusName;

  constructor(status: StatusName, message: string) {
    super(message);
    this.status = status;
  }
}

/** The headers of every response. */
export const HEADERS: Readonly<Record<string, string>> = {
  ":status": "200",
  "content-type": "application/grpc",
};

/** Encodes a trailers-only error response. */
export function errorHeaders(error: unknown): Buffer {
  return encodeHeaders({ ...HEADERS, ...trailersOf(error) });
}

/** Returns the trailers that report an error. */
export function trailersOf(error: unknown): Record<string, string> {
  const { status, message } = error instanceof CallError ? error : toKvError(error);
  return { "grpc-status": String(CODES[status]), "grpc-message": encodeMessage(message) };
}

/**
 * Percent-encodes `grpc-message`. Printable ASCII other than `%` is unchanged (gRPC over HTTP/2,
 * "Responses").
 */
export function encodeMessage(message: string): string {
  if (/^[ -$&-~]*$/.test(message)) return message;
  let encoded = "";
  for (const byte of Buffer.from(message, "utf8")) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}
