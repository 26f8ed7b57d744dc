import { EventEmitter, once } from "node:events";
import type { KeyValue, PrefixLimiter } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { Command, CommandResult } from "@flotilla/kv-client/internal";
import type { RaftGroup } from "@flotilla/raft/node";
import type { AuditTrail } from "../audit/audit-trail.js";
import { type Backend, toKvError } from "../server/backend.js";
import type { StatusPort } from "../server/client-port/status-port.js";
import type { GrpcBinding } from "../server/grpc/binding.js";
import type { MemberAttributes } from "../server/member-record.js";
import {
  attributesOf,
  consensusId,
  encodeAttributes,
  memberInfo,
  peerAddress,
  publicId,
  renewed,
} from "../server/member-record.js";
import { membersInSync } from "../server/services/reconfiguration.js";
import type { Services } from "../server/services/services.js";
import { snapshotFile } from "../server/snapshot-file.js";
import type { LeaderClient } from "./leader-client.js";
import { LocalKeyValue } from "./local/local-key-value.js";
import { LocalLimiter } from "./local/local-limiter.js";
import { localMemberAdmin } from "./local/local-member-admin.js";
import type { MemberAdmin } from "./member-admin.js";
import type { MembershipStatus } from "./membership-status.js";
import type { BackgroundTask } from "./tasks/background-task.js";
import type { RemovalCheck } from "./tasks/removal-check.js";
import type { MemberChanges, StoreMember, StoreStatus } from "./types.js";

/** Maximum of the random delay between attempts to publish the member's attributes. */
const PUBLISH_RETRY_MS = 200;
/** Timeout per attempt. The leader drops a membership change while another is in progress. */
const PUBLISH_TIMEOUT_MS = 500;

/** The components that `startMember` creates. */
export interface MemberParts {
  readonly group: RaftGroup<Command, CommandResult>;
  readonly backend: Backend;
  readonly services: Services;
  readonly binding: GrpcBinding;
  readonly status: StatusPort;
  readonly audit: AuditTrail | null;
  readonly tasks: readonly BackgroundTask[];
  readonly leaderClient: LeaderClient;
  readonly attributes: MemberAttributes;
  readonly membershipStatus: MembershipStatus;
  readonly removalCheck: RemovalCheck;
}

/** A started member. It tracks leadership, publishes its attributes and shuts down in order. */
export class RunningMember implements StoreMember {
  readonly name: string;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly local: KeyValue;
  readonly limits: PrefixLimiter;
  readonly cluster: MemberAdmin;
  readonly failed: Promise<never>;
  readonly removed: Promise<void>;
  readonly #parts: MemberParts;
  readonly #events = new EventEmitter();
  /** Whether this member was in the group at the last check. */
  #isMember: boolean;
  #stopping: Promise<void> | null = null;

  constructor(parts: MemberParts) {
    const { backend, services, attributes, group } = parts;
    this.#parts = parts;
    // The log may already contain a removal that was never recorded in the identity.
    this.#isMember = parts.membershipStatus.wasAddedBy(group.status().applied);
    this.name = attributes.name;
    this.memberId = backend.memberId;
    this.clusterId = backend.clusterId;
    this.clientUrls = attributes.clientUrls;
    this.peerUrls = attributes.peerUrls;
    this.local = new LocalKeyValue(backend, services.kv, services.lease);
    this.limits = new LocalLimiter(services.limits);
    this.cluster = localMemberAdmin(services.cluster);
    this.#events.setMaxListeners(0);
    this.failed = new Promise<never>((_, reject) => {
      // Clients see only "server stopped". The embedding process gets the cause.
      group.on("fatal", (error) => {
        reject(new KvError("stopped", error.message, { cause: error }));
      });
    });
    // Prevent an unhandled rejection if the promise is ignored. Calls report the failure too.
    this.failed.catch(() => {});
    this.removed = once(this.#events, "removed").then(() => {});
    void parts.removalCheck.removed.then(() => this.#wasRemoved());
    group.on("leader", (leader, term) => this.#leaderChanged(leader, term));
    group.on("members", () => this.#membersChanged());
    this.#membersChanged();
    const { leader, term } = group.status();
    this.#leaderChanged(leader, term);
    this.#publish();
    this.#liftAlarm();
  }

  status(): StoreStatus {
    const { group, backend } = this.#parts;
    const status = group.status();
    const { leader, term, commit, applied, diskFull = false } = status;
    return {
      leader: publicId(leader),
      isLeader: group.isLeader,
      raftTerm: term,
      raftIndex: commit,
      raftAppliedIndex: applied,
      revision: backend.store.revision,
      dbSize: backend.store.dbSize,
      members: group.members().map(memberInfo),
      inSync: group.isLeader ? membersInSync(status).map(publicId) : [],
      alarms: backend.store.alarms.list(),
      diskFull,
      ...(status.snapshotError && { snapshotError: status.snapshotError.message }),
    };
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return snapshotFile(this.#parts.backend);
  }

  async changeMembers(
    changes: MemberChanges,
    options: { readonly signal?: AbortSignal; readonly asOf?: number } = {},
  ): Promise<void> {
    const steps = (["promote", "demote", "remove"] as const).flatMap((type) =>
      (changes[type] ?? []).map((id) => ({ type, id: consensusId(id) })),
    );
    await this.#parts.group.changeMembers(steps, options).catch((error: unknown) => {
      throw toKvError(error);
    });
  }

  leaseTimeToLive(
    id: bigint,
    options: { readonly signal?: AbortSignal; readonly keys?: boolean } = {},
  ): ReturnType<StoreMember["leaseTimeToLive"]> {
    return this.#parts.services.lease.timeToLive(id, options.keys ?? false, options);
  }

  leaseSilentMs(id: bigint): number | undefined {
    return this.#parts.backend.lessor.silentMs(id);
  }

  async transferLeadership(id: bigint): Promise<void> {
    await this.#parts.services.maintenance.moveLeader(id);
  }

  async ready(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const { backend } = this.#parts;
    while (backend.leadership.leader === 0) {
      if (this.#stopping !== null) throw new KvError("stopped");
      const changed = once(this.#events, "change", options).catch((error: unknown) => {
        throw new KvError("cancelled", "the wait for a leader was aborted", { cause: error });
      });
      await Promise.race([changed, this.failed]);
    }
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  /**
   * Transfers leadership first, so that the others continue at once. Then stops serving clients, so
   * that none sees a partly stopped member.
   */
  async #stop(): Promise<void> {
    const { backend, binding, leaderClient, group } = this.#parts;
    this.#events.emit("change");
    await this.#handOver();
    for (const task of this.#parts.tasks) task.stop();
    backend.hub.close();
    backend.leadership.close();
    leaderClient.close();
    this.#parts.status.close();
    await binding.stop();
    this.#parts.audit?.close();
    await this.#parts.membershipStatus.settled();
    await group.close();
  }

  /** Transfers leadership to the first voter that accepts. Each try lasts two elections at most. */
  async #handOver(): Promise<void> {
    const { group } = this.#parts;
    for (const { id, learner } of group.members()) {
      if (!group.isLeader) return;
      if (learner || publicId(id) === this.memberId) continue;
      try {
        await group.transferLeadership(id);
      } catch {
        // That voter is down or behind. Try the next.
      }
    }
  }

  #leaderChanged(leader: number, term: number): void {
    const { backend, group } = this.#parts;
    backend.leadership.changed(leader);
    for (const task of this.#parts.tasks) task.leaderChanged?.(group.isLeader, term);
    this.#events.emit("change");
  }

  #membersChanged(): void {
    const { backend, group, membershipStatus } = this.#parts;
    const self = group.members().find(({ id }) => publicId(id) === this.memberId);
    backend.learner = self?.learner === true;
    const wasRemoved = this.#isMember && self === undefined;
    this.#isMember = self !== undefined;
    if (this.#isMember) void membershipStatus.recordAdded(group.status().applied);
    if (wasRemoved) void this.#wasRemoved();
  }

  async #wasRemoved(): Promise<void> {
    await this.#parts.membershipStatus.recordRemoved();
    this.#events.emit("removed");
  }

  /** Clears alarms at startup, best effort. One that remains can be disarmed manually. */
  async #liftAlarm(): Promise<void> {
    try {
      await this.ready();
      await this.#parts.backend.readBarrier();
      await this.#parts.backend.alarms.liftAtStart();
    } catch {
      // No quorum, or stopped already.
    }
  }

  /** Publishes this member's name and URLs to the group, retrying until it succeeds. */
  async #publish(): Promise<void> {
    const { group, attributes } = this.#parts;
    const id = consensusId(this.memberId);
    while (this.#stopping === null) {
      try {
        await this.ready();
        const asOf = group.status().applied;
        const known = group.members().find((member) => member.id === id);
        // A joining member that is still catching up is not yet in its own member list.
        if (known !== undefined) {
          const updated = renewed(attributesOf(known), attributes);
          const context = encodeAttributes(updated);
          if (Buffer.compare(context, known.context) === 0) return;
          const signal = AbortSignal.timeout(PUBLISH_TIMEOUT_MS);
          const address = peerAddress(updated.peerUrls);
          await group.updateMember({ id, address, context }, { signal, asOf });
        }
      } catch {
        // There is no leader, or another membership change is in progress.
      }
      const pauseMs = PUBLISH_RETRY_MS * Math.random();
      await new Promise((resolve) => setTimeout(resolve, pauseMs).unref());
    }
  }
}
