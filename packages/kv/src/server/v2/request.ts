import { posix } from "node:path";
import { unescape as percentDecode } from "node:querystring";
import { V2Error } from "./errors.js";

/** A write reads or creates every parent in one transaction. */
const DEPTH_MAX = 64;
/** A hundred years, in seconds. */
const TTL_MAX = 3_153_600_000;

const TRUE: ReadonlySet<string> = new Set(["1", "t", "T", "TRUE", "true", "True"]);
const FALSE: ReadonlySet<string> = new Set(["0", "f", "F", "FALSE", "false", "False"]);

/** A request to `/v2/keys`. An index of 0 and an empty `prevValue` mean that none was given. */
export interface KeyRequest {
  readonly method: string;
  /** Absolute and normalized, without a trailing slash. */
  readonly path: string;
  readonly value: string;
  readonly ttlSeconds: number | undefined;
  readonly prevValue: string;
  readonly prevIndex: number;
  readonly prevExist: boolean | undefined;
  readonly waitIndex: number;
  readonly dir: boolean;
  readonly recursive: boolean;
  readonly refresh: boolean;
  readonly quorum: boolean;
  readonly wait: boolean;
  readonly stream: boolean;
  readonly noValueOnSuccess: boolean;
}

/** Parses the path after `/v2/keys` and the form fields. Throws V2Error with etcd's texts. */
export function parseKeyRequest(
  method: string,
  rawPath: string,
  form: URLSearchParams,
): KeyRequest {
  const invalid = (name: string): string => `invalid value for "${name}"`;
  const flag = (name: string, cause = invalid(name)): boolean => {
    const text = form.get(name) ?? "false";
    if (!TRUE.has(text) && !FALSE.has(text)) throw new V2Error("bad-field", cause);
    return TRUE.has(text);
  };
  const number = (name: string, kind: "bad-index" | "bad-ttl"): number => {
    const text = form.get(name) ?? "0";
    if (!/^\d{1,20}$/.test(text)) throw new V2Error(kind, invalid(name));
    return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
  };
  // Listings are always sorted.
  flag("sorted");
  const request: KeyRequest = {
    method,
    path: posix.resolve("/", percentDecode(rawPath)),
    value: form.get("value") ?? "",
    prevValue: form.get("prevValue") ?? "",
    prevIndex: number("prevIndex", "bad-index"),
    waitIndex: number("waitIndex", "bad-index"),
    recursive: flag("recursive"),
    wait: flag("wait"),
    dir: flag("dir"),
    quorum: flag("quorum"),
    stream: flag("stream"),
    noValueOnSuccess: flag("noValueOnSuccess"),
    ttlSeconds: form.get("ttl") ? number("ttl", "bad-ttl") : undefined,
    prevExist: form.has("prevExist") ? flag("prevExist", "invalid value for prevExist") : undefined,
    refresh: flag("refresh", "invalid value for refresh"),
  };
  if (form.get("prevValue") === "") {
    throw new V2Error("prev-value-required", '"prevValue" cannot be empty');
  }
  check(request);
  return request;
}

function check({ method, path, value, ttlSeconds, wait, refresh }: KeyRequest): void {
  if (wait && method !== "GET") {
    throw new V2Error("bad-field", '"wait" can only be used with GET requests');
  }
  if (refresh && value !== "") {
    throw new V2Error("refresh-value", "A value was provided on a refresh");
  }
  if (refresh && ttlSeconds === undefined) throw new V2Error("refresh-ttl", "No TTL value set");
  if ((ttlSeconds ?? 0) > TTL_MAX) throw new V2Error("bad-ttl", `the limit is ${TTL_MAX} seconds`);
  if (path.split("/").length - (method === "POST" ? 0 : 1) > DEPTH_MAX) {
    throw new V2Error("bad-field", `a key may have at most ${DEPTH_MAX} components`);
  }
}
