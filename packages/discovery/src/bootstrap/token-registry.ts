import { randomBytes } from "node:crypto";
import { EventEmitter, once } from "node:events";

/** The largest initial cluster size. */
export const SIZE_MAX = 64;
/** Beyond this many tokens, the oldest is dropped. Its cluster has probably formed long ago. */
const TOKENS_MAX = 1_000;
/** A member may register with a full cluster, because that is how it learns that it is full. */
const MEMBERS_MAX = 2 * SIZE_MAX;

/** A key in the format of etcd's v2 API. */
export interface RegistryNode {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

interface Cluster {
  readonly size: RegistryNode;
  readonly members: Map<string, RegistryNode>;
}

/** The state of bootstrapping clusters: for each token, its size and its registered members. */
export class TokenRegistry {
  readonly #clusters = new Map<string, Cluster>();
  /** Emits a token when a member registers. The connection limit bounds the number of listeners. */
  readonly #registrations = new EventEmitter().setMaxListeners(0);
  #index = 0;

  /** The store index, which increases with every write. */
  get index(): number {
    return this.#index;
  }

  /** Creates a token for a cluster of `size` members. */
  create(size: number): string {
    const token = randomBytes(16).toString("hex");
    const key = this.#node(`${token}/_config/size`, String(size));
    this.#clusters.set(token, { size: key, members: new Map() });
    const [oldest] = this.#clusters.keys();
    if (this.#clusters.size > TOKENS_MAX && oldest !== undefined) this.#clusters.delete(oldest);
    return token;
  }

  size(token: string): RegistryNode | undefined {
    return this.#clusters.get(token)?.size;
  }

  /** Returns a cluster's members in registration order. */
  members(token: string): readonly RegistryNode[] {
    return [...(this.#clusters.get(token)?.members.values() ?? [])];
  }

  /**
   * Registers a member. Returns undefined if the token is unknown, the ID is taken or the list is
   * full.
   */
  register(token: string, id: string, value: string): RegistryNode | undefined {
    const cluster = this.#clusters.get(token);
    if (cluster === undefined || cluster.members.has(id)) return undefined;
    if (cluster.members.size >= MEMBERS_MAX) return undefined;
    const member = this.#node(`${token}/${id}`, value);
    cluster.members.set(id, member);
    this.#registrations.emit(token);
    return member;
  }

  /** Waits for the first member that registered at `index` or later. `id` selects one member. */
  async next(
    token: string,
    { index, id, signal }: { index: number; id: string | undefined; signal: AbortSignal },
  ): Promise<RegistryNode> {
    for (;;) {
      const found = this.members(token).find(
        ({ key, createdIndex }) =>
          createdIndex >= index && (id === undefined || key.endsWith(`/${id}`)),
      );
      if (found !== undefined) return found;
      await once(this.#registrations, token, { signal });
    }
  }

  #node(path: string, value: string): RegistryNode {
    this.#index += 1;
    const key = `/_etcd/registry/${path}`;
    return { key, value, createdIndex: this.#index, modifiedIndex: this.#index };
  }
}
