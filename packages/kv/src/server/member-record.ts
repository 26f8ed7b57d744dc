import { createHash, randomUUID } from "node:crypto";
import type { StoreMemberInfo } from "@flotilla/kv-client";
import type { Member } from "@flotilla/raft/node";
import { dialAddress, isSecureUrl } from "../api/urls.js";

/** etcd's member attributes, stored in the Raft group with each member's ID. */
export interface MemberAttributes {
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** The listen URLs from which `peerUrls` were derived. Absent if those were configured. */
  readonly listened?: readonly string[];
}

/** Returns a 53-bit hash, which fits in a JavaScript number. Never 0, which means no member. */
function hash53(text: string): number {
  const digest = createHash("sha1").update(text).digest();
  return Number(digest.readBigUInt64BE() >> 11n) || 1;
}

/** Returns an initial member's ID. As in etcd, every member computes the same value. */
export function initialMemberId(peerUrls: readonly string[], token: string): number {
  return hash53([...peerUrls].sort().join("") + token);
}

/** Returns a random ID for a member added to a running cluster, so concurrent adds differ. */
export function addedMemberId(): number {
  return hash53(randomUUID());
}

/** Derives the cluster ID from the initial members' IDs, and thus from their URLs and token. */
export function clusterIdOf(memberIds: readonly number[]): bigint {
  const sorted = [...memberIds].sort((a, b) => a - b);
  return publicId(hash53(`cluster ${sorted.join(" ")}`));
}

/**
 * Converts a Raft member ID to the 64-bit ID that clients see, as in etcd. The upper 53 bits are
 * the Raft ID, which fits in a number. The lower 11 are derived from it.
 */
export function publicId(id: number): bigint {
  if (id === 0) return 0n;
  const upper = BigInt(id);
  return (upper << 11n) | ((upper * 0x9e37_79b9n) & 0x7ffn);
}

/** Converts a public member ID to its Raft ID. */
export function consensusId(id: bigint): number {
  return Number(id >> 11n);
}

/** Encodes attributes as a {@link Member}'s context. Fields may only be added. */
export function encodeAttributes(attributes: MemberAttributes): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(attributes));
}

/** Decodes a member's attributes. They are empty if the context is empty or unrecognized. */
export function attributesOf(member: Pick<Member, "context">): MemberAttributes {
  let fields: Partial<Record<keyof MemberAttributes, unknown>> = {};
  try {
    const parsed: unknown = JSON.parse(new TextDecoder().decode(member.context));
    if (typeof parsed === "object" && parsed !== null) fields = parsed;
  } catch {
    // An empty context: a member that was added and has not started.
  }
  return {
    name: typeof fields.name === "string" ? fields.name : "",
    peerUrls: strings(fields.peerUrls),
    clientUrls: strings(fields.clientUrls),
    ...(fields.listened === undefined ? {} : { listened: strings(fields.listened) }),
  };
}

function strings(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}

export function memberInfo(member: Member): StoreMemberInfo {
  const { name, peerUrls, clientUrls } = attributesOf(member);
  return { id: publicId(member.id), learner: member.learner, name, peerUrls, clientUrls };
}

/**
 * Returns the attributes that a known member publishes at startup. The recorded peer URLs are kept,
 * because they may have been updated since its first start. URLs derived from the listen addresses
 * are replaced if those addresses have changed.
 */
export function renewed(known: MemberAttributes, own: MemberAttributes): MemberAttributes {
  const { name, clientUrls, listened } = own;
  const follow = known.listened !== undefined && listened !== undefined;
  const moved = follow && known.listened.join() !== listened.join();
  return known.peerUrls.length === 0 || moved ? own : { ...known, name, clientUrls };
}

/** True for the address of a member's peer URL that has no TLS. */
export function isPlainPeer(members: readonly Member[], address: string | undefined): boolean {
  const urls = members.flatMap((member) => attributesOf(member).peerUrls);
  return urls.some((url) => dialAddress(url) === address && !isSecureUrl(url));
}

/** Returns the address that the transport dials first: that of the first peer URL. */
export function peerAddress(peerUrls: readonly string[]): string {
  const first = peerUrls[0];
  return first === undefined ? "" : dialAddress(first);
}
