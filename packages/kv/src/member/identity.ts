import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { KvError } from "@flotilla/kv-client";
import { clusterIdOf, initialMemberId } from "../server/member-record.js";
import type { MemberSettings } from "./options.js";

/** A member's identity, determined at its first start and stored in its directory. */
export interface Identity {
  readonly memberId: number;
  readonly clusterId: bigint;
  readonly name: string;
  readonly token: string;
  /** IDs of the initial members. Empty if this member joined a running cluster. */
  readonly initialMembers: readonly number[];
  /** True if this member was added to a running cluster. */
  readonly joined: boolean;
  /** For a joined member: a log index at which it was known to be in the cluster. */
  readonly memberAt?: number;
  /** The new cluster ID while `forceNewCluster` is in progress. */
  readonly forcing?: bigint;
  /** True after `forceNewCluster`, until the member is started without that option. */
  readonly forced?: boolean;
  /** The clusters that this member has replaced with `forceNewCluster`, as {@link clusterText}. */
  readonly formerClusterIds?: readonly string[];
  /** True if the cluster has removed this member. */
  readonly removed?: boolean;
}

/** Formats a cluster ID for the Raft group. */
export function clusterText(id: bigint): string {
  return id.toString(16);
}

const FILE = "member.json";
const VERSION = 1;

/** Derives an identity from the options. All initial members compute the same cluster ID. */
export function newIdentity(settings: MemberSettings): Identity {
  const { name, token, initialCluster } = settings;
  if (initialCluster === null) {
    // A single member may reuse another's port, so its IDs are random to keep them unique.
    const memberId = initialMemberId([], `${token} ${randomUUID()}`);
    const clusterId = clusterIdOf([memberId]);
    return { memberId, clusterId, name, token, initialMembers: [memberId], joined: false };
  }
  const ids = Object.values(initialCluster).map((urls) => initialMemberId(urls, token));
  if (new Set(ids).size !== ids.length) {
    throw new KvError("invalid-options", "two members of the initial cluster have the same URLs");
  }
  const memberId = initialMemberId(initialCluster[name] as readonly string[], token);
  const clusterId = clusterIdOf(ids);
  return { memberId, clusterId, name, token, initialMembers: ids, joined: false };
}

/** The identity in a member's directory, or null when there is none yet. Throws `corrupt`. */
export async function loadIdentity(directory: string): Promise<Identity | null> {
  const file = join(directory, FILE);
  let text: string;
  try {
    text = await readFile(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new KvError("unavailable", `cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
  const identity = parse(text);
  if (identity === null) {
    const newer = /"version":\s*(\d+)/.exec(text);
    if (newer !== null && Number(newer[1]) > VERSION) {
      throw new KvError("corrupt", `${file} was written by a newer release; run that release`);
    }
    throw new KvError(
      "corrupt",
      `${file} is damaged; restore it from a backup, or remove the member from its cluster, move the directory aside and add the member again`,
    );
  }
  return identity;
}

function parse(text: string): Identity | null {
  try {
    const fields = JSON.parse(text) as Record<string, unknown>;
    const { version, memberId, clusterId, name, token, initialMembers, joined } = fields;
    const { memberAt, forcing, forced, formerClusterIds, removed } = fields;
    const valid =
      version === VERSION &&
      Number.isSafeInteger(memberId) &&
      typeof clusterId === "string" &&
      typeof name === "string" &&
      typeof token === "string" &&
      typeof joined === "boolean" &&
      Array.isArray(initialMembers) &&
      initialMembers.every(Number.isSafeInteger);
    if (!valid) return null;
    return {
      memberId: memberId as number,
      clusterId: BigInt(clusterId),
      name,
      token,
      initialMembers,
      joined,
      ...(Number.isSafeInteger(memberAt) ? { memberAt: memberAt as number } : {}),
      ...(typeof forcing === "string" ? { forcing: BigInt(forcing) } : {}),
      ...(forced === true ? { forced } : {}),
      ...(Array.isArray(formerClusterIds) ? { formerClusterIds } : {}),
      ...(removed === true ? { removed } : {}),
    };
  } catch {
    return null;
  }
}

/**
 * Throws if the directory belongs to a removed member. As in etcd, bootstrap options apply only at
 * the first start, so a different token is only reported to `onOtherToken`.
 */
export function checkIdentity(
  { removed, token }: Identity,
  settings: MemberSettings,
  directory: string,
): void {
  const file = join(directory, FILE);
  if (removed === true && !settings.forceNewCluster) {
    throw new KvError(
      "wrong-cluster",
      `${file} belongs to a member that has been permanently removed from its cluster; empty ${directory} and add the member again`,
    );
  }
  if (settings.tokenGiven && token !== settings.token) {
    settings.onOtherToken?.(
      `${file} belongs to the cluster with token "${token}"; ignoring token "${settings.token}"`,
    );
  }
}

/** Writes the identity atomically. */
export async function saveIdentity(directory: string, identity: Identity): Promise<void> {
  const file = join(directory, FILE);
  const exact = (_: string, value: unknown) => (typeof value === "bigint" ? `${value}` : value);
  const text = JSON.stringify({ version: VERSION, ...identity }, exact, 2);
  try {
    await replaceFile(file, `${text}\n`, { directoryMode: 0o700 });
  } catch (error) {
    throw new KvError("unavailable", `cannot write ${file}: ${messageOf(error)}`, { cause: error });
  }
}
