import type { StoreMemberInfo } from "@flotilla/kv-client";
import type { TlsOptions } from "@flotilla/raft/node";
import type { Backend } from "../../server/backend.js";
import { memberInfo } from "../../server/member-record.js";
import { reportOutcome } from "../../task-listener.js";
import { fetchRemoteHash } from "../remote-members.js";
import type { BackgroundTask } from "./background-task.js";

interface MemberHash {
  readonly id: bigint;
  readonly hash: number;
}

/**
 * Implements etcd's `--corrupt-check-time`. The leader compares all members' hashes at one
 * revision, and raises the CORRUPT alarm for each member that differs from the majority.
 */
export class CorruptionCheck implements BackgroundTask {
  readonly #backend: Backend;
  readonly #tls: (() => TlsOptions) | null;
  readonly #timer: NodeJS.Timeout;
  #running = false;

  constructor(backend: Backend, tls: (() => TlsOptions) | null, intervalMs: number) {
    this.#backend = backend;
    this.#tls = tls;
    this.#timer = setInterval(() => void this.#tick(), intervalMs);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #tick(): Promise<void> {
    if (this.#running || !this.#backend.log.isLeader) return;
    this.#running = true;
    await reportOutcome(this.#backend.onTaskOutcome, "compare the members' hashes", this.check());
    this.#running = false;
  }

  /** Resolves to the corrupt members, after their alarms are committed. */
  async check(): Promise<readonly bigint[]> {
    const { store, log, memberId, alarms } = this.#backend;
    const own = await store.hash(0);
    const members = log.members().map(memberInfo);
    const others = members.filter(({ id }) => id !== memberId);
    const answers = await Promise.all(others.map((one) => this.#fetchHash(one, own)));
    const hashes = [{ id: memberId, hash: own.hash }, ...answers.filter((one) => one !== null)];
    const wrong = differing(hashes, members.length);
    for (const member of wrong) {
      await alarms.change({ action: "activate", member, alarm: "corrupt" });
    }
    return wrong;
  }

  /** Returns null if the member is down, behind, or has a different compacted revision. */
  async #fetchHash(
    { id, peerUrls }: StoreMemberInfo,
    own: { readonly revision: number; readonly compactRevision: number },
  ): Promise<MemberHash | null> {
    for (const url of peerUrls) {
      try {
        const answer = await fetchRemoteHash(url, own.revision, this.#tls?.() ?? null);
        return answer.compactRevision === own.compactRevision ? { id, hash: answer.hash } : null;
      } catch {
        // Try its next URL.
      }
    }
    return null;
  }
}

/**
 * Returns the members whose hash differs from the majority's, or else from the leader's (first).
 */
export function differing(hashes: readonly MemberHash[], size: number): readonly bigint[] {
  const votes = new Map<number, number>();
  for (const { hash } of hashes) votes.set(hash, (votes.get(hash) ?? 0) + 1);
  const major = [...votes].find(([, count]) => 2 * count > size)?.[0];
  const right = major ?? hashes[0]?.hash;
  return hashes.filter(({ hash }) => hash !== right).map(({ id }) => id);
}
