import { Buffer } from "node:buffer";
import type { KvError } from "@flotilla/kv-client";
import { prefixEnd } from "@flotilla/kv-client";
import type { AuthGuard } from "../auth/auth-guard.js";
import { toKvError } from "../server/backend.js";
import type { RpcCall, RpcMethod } from "../server/rpc/rpc.js";
import { type KeyRange, toRange } from "../store/key-range.js";
import { AuditFile } from "./audit-file.js";
import { type AuditedRange, type AuditedRequest, describerOf, shownKeys } from "./requests.js";
import type { AuditEntry, AuditOptions } from "./types.js";

/**
 * Records each client request when it completes. It wraps the RPC methods, so requests do no audit
 * work if auditing is off. The process's own requests through `local` are not recorded.
 */
export class AuditTrail {
  readonly #write: (entry: AuditEntry) => void;
  readonly #file: AuditFile | null = null;
  readonly #all: boolean;
  readonly #ranges: readonly KeyRange[] | null;

  /** Throws KvError `unavailable` if the file cannot be opened for writing. */
  constructor({ to, level = "changes", prefixes }: AuditOptions) {
    if (typeof to === "function") this.#write = to;
    else {
      const file = new AuditFile(to);
      this.#file = file;
      this.#write = (entry) => file.write(entry);
    }
    this.#all = level === "all";
    this.#ranges = prefixes?.map(rangeOfPrefix) ?? null;
  }

  close(): void {
    this.#file?.close();
  }

  /** Wraps a method so that its calls are recorded. Watches use {@link watched} instead. */
  audited(method: RpcMethod, guard: AuthGuard): RpcMethod {
    const describe = describerOf(method.path);
    if (describe === null || method.kind === "bidi") return method;
    const begin = (bytes: Uint8Array, call: RpcCall): ((error?: unknown) => void) => {
      const user = guard.nameOf(call);
      let request: AuditedRequest;
      try {
        request = describe(bytes);
      } catch {
        // The method itself rejects a malformed request.
        request = { changes: true };
      }
      return (error) =>
        this.#record(request, {
          // By now, this member has applied a token that another member had just issued.
          user: user || guard.nameOf(call),
          from: call.address,
          method: nameOf(method.path),
          ...endingOf(error === undefined ? null : toKvError(error)),
        });
    };
    if (method.kind === "unary") {
      return {
        ...method,
        handle: async (bytes, call) => {
          await guard.verify(call);
          const end = begin(bytes, call);
          try {
            const answer = await method.handle(bytes, call);
            end();
            return answer;
          } catch (error) {
            end(error);
            throw error;
          }
        },
      };
    }
    return {
      ...method,
      handle: async function* (bytes, call) {
        await guard.verify(call);
        const end = begin(bytes, call);
        try {
          yield* method.handle(bytes, call);
          end();
        } catch (error) {
          end(error);
          throw error;
        }
      },
    };
  }

  /** Records that a watch was created or rejected. */
  watched(keys: AuditedRange, user: string, from: string, error: KvError | null): void {
    const entry = { user, from, method: "Watch.Watch", ...endingOf(error) };
    this.#record({ changes: false, keys: [keys] }, entry);
  }

  #record(
    { changes, keys, request }: AuditedRequest,
    entry: Omit<AuditEntry, "time" | "keys" | "request">,
  ): void {
    if (!(this.#all || changes)) return;
    if (keys !== undefined && !this.#isAudited(keys)) return;
    const { user, from, method, ...ending } = entry;
    this.#write({
      time: new Date().toISOString(),
      user,
      from,
      method,
      ...(keys === undefined ? {} : { keys: keys.map(shownKeys) }),
      ...(request === undefined ? {} : { request }),
      ...ending,
    });
  }

  #isAudited(keys: readonly AuditedRange[]): boolean {
    const wanted = this.#ranges;
    if (wanted === null) return true;
    return keys.some(({ key, rangeEnd }) => {
      const range = toRange(key, rangeEnd);
      return wanted.some((one) => overlaps(one, range));
    });
  }
}

function nameOf(path: string): string {
  return path.replace(/^\/\w+\./, "").replace("/", ".");
}

function endingOf(error: KvError | null): Pick<AuditEntry, "outcome" | "error"> {
  return error === null ? { outcome: "OK" } : { outcome: error.status, error: error.message };
}

function rangeOfPrefix(prefix: string): KeyRange {
  const key = Buffer.from(prefix);
  return toRange(key, prefixEnd(key));
}

function overlaps(one: KeyRange, other: KeyRange): boolean {
  const isBefore = (a: KeyRange, b: KeyRange): boolean => a.to !== null && a.to <= b.from;
  return !isBefore(one, other) && !isBefore(other, one);
}
