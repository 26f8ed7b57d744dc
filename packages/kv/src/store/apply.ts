import type { LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { CommandResult, LeaseCheckpoint, PlainCommand } from "@flotilla/kv-client/internal";
import type { LimitState } from "../limits/limit-state.js";
import { checkCommand } from "./check.js";
import type { Keyspace } from "./keyspace.js";
import type { LeaseChange } from "./types.js";
import {
  applyDecided,
  applyDelete,
  applyPut,
  checkDecided,
  checkPutAgainst,
  decide,
  decidedPuts,
} from "./write.js";

/** etcd's `MaxLeaseTTL`, in seconds. */
export const MAX_LEASE_TTL = 9_000_000_000;

type OnLeaseChange = ((change: LeaseChange) => void) | undefined;

/** Optional limits and lease listener for applying a command. */
interface ApplyContext {
  readonly limits?: LimitState;
  readonly onLeaseChange?: OnLeaseChange;
}

/**
 * Applies one command. It creates one revision if it changes keys, and otherwise none. If it throws
 * KvError, nothing has changed. The number of operations is not checked, because that limit is a
 * per-member setting and all members must apply the log identically.
 */
export function applyCommand(
  keyspace: Keyspace,
  command: Exclude<PlainCommand, { type: "auth" | "alarm" | "limit" }>,
  term: number,
  { limits, onLeaseChange }: ApplyContext = {},
): CommandResult {
  checkCommand(command, Number.POSITIVE_INFINITY);
  switch (command.type) {
    case "put": {
      checkPutAgainst(keyspace, command.request);
      limits?.checkPuts(keyspace, [command.request]);
      const result = applyPut(keyspace, command.request);
      keyspace.commit();
      return { type: "put", revision: keyspace.revision, result };
    }
    case "delete": {
      const result = applyDelete(keyspace, command.request);
      keyspace.commit();
      return { type: "delete", revision: keyspace.revision, result };
    }
    case "txn": {
      const decided = decide(keyspace, command.request);
      checkDecided(keyspace, decided);
      limits?.checkPuts(keyspace, decidedPuts(decided));
      const result = applyDecided(keyspace, decided);
      if (decided.ops.length > 1) keyspace.txns++;
      keyspace.commit();
      return { type: "txn", revision: keyspace.revision, result };
    }
    case "compact":
      return compact(keyspace, command.revision);
    case "lease-grant":
      return grant(keyspace, command.id, command.ttl, onLeaseChange);
    case "lease-checkpoint":
      return checkpoint(keyspace, command, term);
    case "lease-revoke":
      // Reject an expiry from a deposed leader, because its successor may have renewed the lease.
      if (command.term !== undefined && command.term !== term) throw new KvError("leader-changed");
      return revoke(keyspace, command.id, onLeaseChange);
  }
}

function compact(keyspace: Keyspace, revision: number): CommandResult {
  // As in etcd, compacting to revision 0 is allowed until the first compaction.
  if (revision <= (keyspace.compactRevision || -1)) throw new KvError("compacted");
  if (revision > keyspace.revision) throw new KvError("future-revision");
  keyspace.compact(revision);
  return { type: "compact", revision: keyspace.revision };
}

function grant(keyspace: Keyspace, id: LeaseId, ttl: number, notify: OnLeaseChange): CommandResult {
  if (id === 0n) throw new KvError("lease-not-found");
  if (ttl > MAX_LEASE_TTL) throw new KvError("lease-ttl-too-large");
  if (keyspace.leases.has(id)) throw new KvError("lease-exists");
  keyspace.leases.grant(id, ttl);
  keyspace.leasesGranted++;
  notify?.({ type: "granted", id, ttl });
  return { type: "lease-grant", revision: keyspace.revision, id, ttl };
}

/** Like an expiry, a checkpoint is valid only in its own term: a later leader may have renewed. */
function checkpoint(keyspace: Keyspace, command: LeaseCheckpoint, term: number): CommandResult {
  if (command.term !== term) throw new KvError("leader-changed");
  for (const { id, remaining } of command.leases) keyspace.leases.checkpoint(id, remaining);
  return { type: "lease-checkpoint", revision: keyspace.revision };
}

/** Revokes a lease and deletes its keys in one revision. */
function revoke(keyspace: Keyspace, id: LeaseId, notify: OnLeaseChange): CommandResult {
  if (!keyspace.leases.has(id)) throw new KvError("lease-not-found");
  for (const key of keyspace.leases.keys(id)) keyspace.remove(key);
  keyspace.commit();
  keyspace.leases.revoke(id);
  keyspace.leasesRevoked++;
  notify?.({ type: "revoked", id });
  return { type: "lease-revoke", revision: keyspace.revision };
}
