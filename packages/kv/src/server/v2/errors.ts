import type { KvError } from "@flotilla/kv-client";

/** etcd's v2 errors: code, HTTP status and message (`etcdserver/api/v2error`). */
const ERRORS = {
  "not-found": [100, 404, "Key not found"],
  "compare-failed": [101, 412, "Compare failed"],
  "not-file": [102, 403, "Not a file"],
  "not-directory": [104, 400, "Not a directory"],
  exists: [105, 412, "Key already exists"],
  "root-read-only": [107, 400, "Root is read only"],
  "not-empty": [108, 403, "Directory not empty"],
  unauthorized: [110, 401, "The request requires user authentication"],
  "prev-value-required": [201, 400, "PrevValue is Required in POST form"],
  "bad-ttl": [202, 400, "The given TTL in POST form is not a number"],
  "bad-index": [203, 400, "The given index in POST form is not a number"],
  "bad-field": [209, 400, "Invalid field"],
  "refresh-value": [211, 400, "Value provided on refresh"],
  "refresh-ttl": [212, 400, "A TTL must be provided on refresh"],
  internal: [300, 500, "Raft Internal Error"],
  "index-cleared": [401, 400, "The event in requested index is outdated and cleared"],
} as const;

/** An error of the v2 API. Its JSON form is the response body. */
export class V2Error extends Error {
  readonly errorCode: number;
  readonly status: number;
  readonly index: number;
  readonly #detail: string;

  constructor(kind: keyof typeof ERRORS, detail: string, index = 0) {
    const [errorCode, status, message] = ERRORS[kind];
    super(message);
    this.errorCode = errorCode;
    this.status = status;
    this.index = index;
    this.#detail = detail;
  }

  /** Translates an error of the store. */
  static of({ code, status, message }: KvError): V2Error {
    const isDenied =
      status === "PermissionDenied" || status === "Unauthenticated" || code === "user-empty";
    if (isDenied) return new V2Error("unauthorized", message);
    return new V2Error(status === "InvalidArgument" ? "bad-field" : "internal", message);
  }

  toJSON(): object {
    const { errorCode, message, index } = this;
    return { errorCode, message, cause: this.#detail, index };
  }
}
