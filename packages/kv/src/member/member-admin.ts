import type { CallOptions, StoreMemberInfo } from "@flotilla/kv-client";

/** Membership changes, through a client or a member in this process. Methods reject with KvError. */
export interface MemberAdmin {
  /** With `serializable`, one member answers even without a quorum. */
  list(
    options?: CallOptions & { readonly serializable?: boolean },
  ): Promise<{ readonly members: readonly StoreMemberInfo[] }>;
  /** Adds a voter or a learner. Start the new member afterwards. */
  add(
    peerUrls: readonly string[],
    options?: CallOptions & { readonly learner?: boolean },
  ): Promise<StoreMemberInfo>;
  /** Makes a learner a voter. Rejects with `learner-not-ready` until it has caught up. */
  promote(id: bigint, options?: CallOptions): Promise<void>;
  /** Removes a member permanently. */
  remove(id: bigint, options?: CallOptions): Promise<void>;
  /** Changes the URLs at which the other members reach a member. */
  update(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<void>;
}
