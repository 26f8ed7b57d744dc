import { RaftError } from "./errors.js";
import { isLocalTarget } from "./message.js";
import { NONE, type NodeId, type Storage } from "./types.js";

/**
 * How a leader confirms its leadership for ReadIndex.
 *
 * - `safe`: a quorum confirms it. Concurrent reads share a round of heartbeats.
 * - `lease`: skips the round while the leader holds a lease from a quorum. Tick lengths may differ
 *   by at most 5%, and the leader must not stall while others run. Restarted members vote only
 *   after an election timeout.
 * - `lease-based`: etcd's mode, which never confirms. Even with perfect clocks, reads can be stale
 *   after a restart, a transfer or a forced election, or between quorum checks.
 */
export type ReadOnlyMode = "safe" | "lease" | "lease-based";

/** Configuration of one member. The core has no clock; the driver decides how long a tick is. */
export interface Config {
  /** This member's ID. Never reuse it after the member has lost its data. */
  readonly id: NodeId;
  /** Ticks without a leader before an election; ten times `heartbeatTick` is a good start. */
  readonly electionTick: number;
  /** Ticks between a leader's heartbeats; less than `electionTick`. */
  readonly heartbeatTick: number;
  /** The persisted log. The core only reads it. */
  readonly storage: Storage;
  /** On a restart: the last index that the application has applied and kept. */
  readonly applied?: number;
  /** Storage work goes out as messages and is acknowledged by messages; see {@link RawNode.ready}. */
  readonly asyncStorageWrites?: boolean;
  /** Maximum bytes of entries per append; 0 sends one entry at a time. Default 1 MiB. */
  readonly maxSizePerMsg?: number;
  /** Bytes of entries handed out to apply and not reported as applied. Default `maxSizePerMsg`. */
  readonly maxCommittedSizePerReady?: number;
  /** Bytes of data in the leader's uncommitted entries; proposals over it are dropped. Default 64 MiB. */
  readonly maxUncommittedSize?: number;
  /** Appends in flight to one member. Default 256. */
  readonly maxInflightMsgs?: number;
  /** Soft limit on bytes in flight to one member; at least `maxSizePerMsg`. Default 64 MiB. */
  readonly maxInflightBytes?: number;
  /**
   * A leader steps down if it hears from no quorum within an election timeout, and members with an
   * active leader reject votes.
   */
  readonly checkQuorum?: boolean;
  /** Asks whether an election could be won before raising the term (dissertation, section 9.6). */
  readonly preVote?: boolean;
  /** Default "safe"; the others need `checkQuorum`, and must be the same on all members. */
  readonly readOnly?: ReadOnlyMode;
  /** A follower drops proposals instead of sending them to the leader. */
  readonly disableProposalForwarding?: boolean;
  /** Appends configuration changes without validating them against the active configuration. */
  readonly disableConfChangeValidation?: boolean;
  /**
   * A leader steps down as soon as it is removed or demoted. Removed members never campaign again,
   * even if only they have the longest log and the others do not yet know that the removal is
   * committed. Transfer leadership first if the group has one or two voters, or if other voters are
   * removed too.
   */
  readonly stepDownOnRemoval?: boolean;
  /**
   * Election priority; 0 by default, and may be negative. A voter rejects a candidate with a lower
   * priority unless the candidate's log is more up to date. It does not affect transfers or a
   * current leader. It can reduce liveness: a high-priority member that can reject votes but not
   * win them delays the election of others. See {@link RawNode.setPriority}.
   */
  readonly priority?: number;
  /** Returns a random integer in [0, n) for election timeouts. Seed it for reproducible runs. */
  readonly random: (n: number) => number;
}

/** A {@link Config} with its defaults. */
export type ResolvedConfig = Required<Config>;

const MIB = 1024 * 1024;

function refuse(message: string): never {
  throw new RaftError("invalid-config", message);
}

/** Fills in the defaults; throws `invalid-config` where values contradict. */
export function resolveConfig(config: Config): ResolvedConfig {
  const maxSizePerMsg = config.maxSizePerMsg ?? MIB;
  const resolved: ResolvedConfig = {
    id: config.id,
    electionTick: config.electionTick,
    heartbeatTick: config.heartbeatTick,
    storage: config.storage,
    applied: config.applied ?? 0,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    maxSizePerMsg,
    maxCommittedSizePerReady: config.maxCommittedSizePerReady ?? Math.max(1, maxSizePerMsg),
    maxUncommittedSize: config.maxUncommittedSize ?? 64 * MIB,
    maxInflightMsgs: config.maxInflightMsgs ?? 256,
    maxInflightBytes: config.maxInflightBytes ?? Math.max(maxSizePerMsg, 64 * MIB),
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    readOnly: config.readOnly ?? "safe",
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    priority: config.priority ?? 0,
    random: config.random,
  };
  validate(resolved);
  return resolved;
}

function validate(config: ResolvedConfig): void {
  const { id, electionTick, heartbeatTick } = config;
  if (id === NONE || isLocalTarget(id) || !Number.isSafeInteger(id) || id < 0) {
    refuse(`id must be a positive safe integer, not ${id}`);
  }
  if (!Number.isInteger(heartbeatTick) || heartbeatTick <= 0) {
    refuse("heartbeatTick must be an integer greater than 0");
  }
  if (!Number.isInteger(electionTick) || electionTick <= heartbeatTick) {
    refuse("electionTick must be an integer greater than heartbeatTick");
  }
  if (!Number.isSafeInteger(config.priority)) refuse("priority must be a safe integer");
  if (!(config.maxSizePerMsg >= 0)) refuse("maxSizePerMsg must not be negative");
  if (!(config.maxCommittedSizePerReady > 0))
    refuse("maxCommittedSizePerReady must be greater than 0");
  if (!(config.maxUncommittedSize > 0)) refuse("maxUncommittedSize must be greater than 0");
  if (!(config.maxInflightMsgs > 0)) refuse("maxInflightMsgs must be greater than 0");
  if (!(config.maxInflightBytes >= config.maxSizePerMsg)) {
    refuse("maxInflightBytes must be at least maxSizePerMsg");
  }
  if (config.readOnly !== "safe" && !config.checkQuorum) {
    refuse("lease-based reads require checkQuorum");
  }
}
