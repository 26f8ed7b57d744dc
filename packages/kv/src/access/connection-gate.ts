import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { prefixEnd } from "@flotilla/kv-client";
import type { Backend } from "../server/backend.js";
import { memberInfo } from "../server/member-record.js";
import type { Access, AccessPolicy, AppliedState, Authorizer } from "./types.js";

const POLICIES = new WeakMap<object, AccessPolicy>();
const NO_STATE: AppliedState = { get: () => undefined, members: () => [] };

/** Returns the policy of an admitted connection; undefined for full access. */
export function policyOf(socket: object): AccessPolicy | undefined {
  return POLICIES.get(socket);
}

const reasonOf = (access: Access): string | null => (access === "full" ? null : access.reason);

/**
 * Applies an {@link Authorizer} to a member's connections. A connection keeps one policy for life, so
 * requests and watches need no further lookup. It is closed when its access changes.
 */
export class ConnectionGate {
  readonly #authorizer: Authorizer;
  /** For each open connection: whether its access is still the one it was admitted with. */
  readonly #connections = new Map<Socket, () => boolean>();
  #state = NO_STATE;

  constructor(authorizer: Authorizer) {
    this.#authorizer = authorizer;
  }

  /** Resolves to the connection's access, which {@link policyOf} returns from then on. */
  async admit(socket: Socket, listener: "client" | "peer"): Promise<Access> {
    const accessOf = await this.#authorizer.identify({ socket, listener });
    const access = accessOf(this.#state);
    if (access !== "full") POLICIES.set(socket, access);
    if (socket.destroyed) return access;
    this.#connections.set(socket, () => reasonOf(accessOf(this.#state)) === reasonOf(access));
    socket.once("close", () => this.#connections.delete(socket));
    return access;
  }

  /** Gives the authorizer the member's state, and follows the keys on which access depends. */
  attach({ store, log, hub }: Backend): void {
    this.#state = {
      get: (key) => {
        const [pair] = store.range({ key: Buffer.from(key) }).kvs;
        return pair && new Uint8Array(pair.value);
      },
      members: () => log.members().map(memberInfo),
    };
    const follow = (key: Uint8Array): void => {
      hub.watch(
        { key, rangeEnd: prefixEnd(key) },
        {
          deliver: () => {
            this.recheck();
            return true;
          },
          ended: ({ reason }) => {
            // A snapshot replaced the state.
            if (reason === "compacted") queueMicrotask(() => follow(key));
          },
        },
      );
      this.recheck();
    };
    for (const prefix of this.#authorizer.dependsOn ?? []) follow(Buffer.from(prefix));
    this.recheck();
  }

  /** Closes every connection whose access has changed or cannot be determined. */
  recheck(): void {
    for (const [socket, isUnchanged] of this.#connections) {
      try {
        if (!isUnchanged()) socket.destroy();
      } catch {
        socket.destroy();
      }
    }
  }
}
