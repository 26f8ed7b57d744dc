import { TIMER_MS_MAX } from "@flotilla/kv-client/internal";
import type { RequestHeaders } from "../http2/request-headers.js";
import { CallError } from "./status.js";

/** Milliseconds in the units of `grpc-timeout`. */
const UNITS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** Returns the HTTP error status for a request that is not a gRPC call, or else null. */
export function httpRefusal(headers: RequestHeaders): number | null {
  if (headers.method !== "POST") return 405;
  const type = headers.get("content-type");
  return type !== undefined && /^application\/grpc(?:$|[+;])/.test(type) ? null : 415;
}

/** Throws CallError if the request uses an unsupported `grpc-encoding`. */
export function checkEncoding(headers: RequestHeaders): void {
  const encoding = headers.get("grpc-encoding");
  if (encoding === undefined || encoding === "identity" || encoding === "gzip") return;
  const message = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
  throw new CallError("Unimplemented", message);
}

/** Whether the caller may compress its messages. */
export function usesGzip(headers: RequestHeaders): boolean {
  return headers.get("grpc-encoding") === "gzip";
}

/** Parses `grpc-timeout` to milliseconds, or null if absent. Throws CallError if malformed. */
export function timeoutOf(headers: RequestHeaders): number | null {
  const text = headers.get("grpc-timeout");
  if (text === undefined) return null;
  const [, digits = "", unit = ""] = /^(\d{1,8})([HMSmun])$/.exec(text) ?? [];
  const scale = UNITS[unit];
  if (scale === undefined) {
    throw new CallError("Internal", `malformed grpc-timeout: ${JSON.stringify(text)}`);
  }
  return Math.min(Math.ceil(Number(digits) * scale), TIMER_MS_MAX);
}

/** Returns the error for an unknown method path, with grpc-go's text. */
export function unknownPath(path: string, services: ReadonlySet<string>): CallError {
  const at = path.lastIndexOf("/");
  if (at <= 0 || !path.startsWith("/")) {
    return new CallError("Unimplemented", `malformed method name: ${JSON.stringify(path)}`);
  }
  const service = path.slice(1, at);
  if (!services.has(service)) return new CallError("Unimplemented", `unknown service ${service}`);
  const method = path.slice(at + 1);
  return new CallError("Unimplemented", `unknown method ${method} for service ${service}`);
}
