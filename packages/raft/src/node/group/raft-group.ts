import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { NONE, type NodeId, RaftError } from "../../index.js";
import {
  MEMBER_OPTIONS,
  MEMBERSHIP_OPTIONS,
  PROPOSE_OPTIONS,
  RAFT_GROUP_OPTIONS,
  WAIT_OPTIONS,
} from "../../known-options.js";
import { NodeDisk } from "../disk/node-disk.js";
import { measuredDisk } from "../metrics/measured-disk.js";
import type {
  MemberChange,
  MembershipOptions,
  ProposeOptions,
  RaftGroupEvents,
  RaftGroupOptions,
  WaitOptions,
} from "../options.js";
import { type OpenedStorage, openStorage } from "../storage/storage.js";
import type { GroupStatus, Member, MemberOptions } from "../types.js";
import { EntryMemory } from "./entry-memory.js";
import { MemberRuntime } from "./member-runtime.js";
import { MembershipCalls } from "./membership-calls.js";
import { wrapCommand } from "./proposals.js";
import { resolveSettings } from "./settings.js";

/**
 * One member of a group that replicates a state machine.
 *
 * A proposal resolves only after it is durable on a majority and applied here. After
 * `proposal-dropped`, it has not taken effect and never will. After `proposal-uncertain`, it may
 * have. The group never retries a proposal.
 *
 * After a `fatal` event (a failed fsync, corruption, or an exception from the state machine), every
 * call rejects with that error. The process should exit and restart.
 *
 * @example
 * ```ts
 * const group = await RaftGroup.open({
 *   id: 1, clusterId: "demo", members: [{ id: 1, address: "" }],
 *   storage: "memory", transport: new MemoryNetwork().transport(1), stateMachine,
 * });
 * await group.propose("add 1");
 * await group.readBarrier();
 * ```
 */
export class RaftGroup<Command, Result> implements AsyncDisposable {
  readonly #runtime: MemberRuntime<Command, Result>;
  readonly #membership: MembershipCalls<Command, Result>;
  readonly #memory = new EntryMemory();
  readonly #takeMemory = (length: number): Uint8Array => this.#memory.take(length);
  #closing: Promise<void> | null = null;

  private constructor(runtime: MemberRuntime<Command, Result>) {
    this.#runtime = runtime;
    this.#membership = new MembershipCalls(runtime);
  }

  /**
   * Opens a member: reads its directory, restores the state machine, applies committed entries and
   * starts the transport. Resolves without waiting for a leader. On failure, it releases
   * everything.
   *
   * @throws RaftError `invalid-config`, `wrong-cluster`, `corrupt`, `disk-full` or
   * `storage-failed`; the transport's error if its address is in use
   */
  static async open<Command, Result>(
    options: RaftGroupOptions<Command, Result>,
  ): Promise<RaftGroup<Command, Result>> {
    warnOfUnknownOptions("RaftGroup.open", options, RAFT_GROUP_OPTIONS);
    const settings = resolveSettings(options);
    const random = options.random ?? Math.random;
    const diskState: { runtime: MemberRuntime<Command, Result> | null; full: boolean } = {
      runtime: null,
      full: false,
    };
    const storage = await prepare(options, (full) => {
      diskState.full = full;
      diskState.runtime?.setDiskFull(full);
    });
    let runtime: MemberRuntime<Command, Result> | null = null;
    try {
      const draw = (n: number): number => Math.floor(random() * n);
      runtime = new MemberRuntime(settings, storage, draw);
      diskState.runtime = runtime;
      runtime.setDiskFull(diskState.full);
      await runtime.start();
      return new RaftGroup(runtime);
    } catch (error) {
      if (runtime) await runtime.close();
      else await Promise.all([storage.close(), options.transport[Symbol.asyncDispose]()]);
      throw error;
    }
  }

  /** True while this member believes that it is the leader. Use `readBarrier` to confirm it. */
  get isLeader(): boolean {
    return this.#runtime.leads;
  }

  /**
   * Replicates a command and resolves with the state machine's result on this member. A follower
   * forwards it to the leader. If too much is pending, it rejects immediately and the caller should
   * back off.
   *
   * @throws RaftError `proposal-dropped` (safe to retry: no leader, too much pending or uncommitted,
   * too large, not the leader with `onlyAsLeader`), `proposal-uncertain` (may have taken effect),
   * `disk-full`, `storage-failed`, `stopped`
   *
   * @example
   * ```ts
   * try {
   *   await group.propose(command, { signal: AbortSignal.timeout(1_000) });
   * } catch (error) {
   *   if (RaftError.is(error) && error.code === "proposal-dropped") retryLater(command);
   * }
   * ```
   */
  propose(command: Command, options: ProposeOptions = {}): Promise<Result> {
    warnOfUnknownOptions("RaftGroup.propose", options, PROPOSE_OPTIONS);
    // Deliberately not async: this runs for every write, and an await costs three microtasks.
    try {
      return this.#propose(command, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #propose(command: Command, options: ProposeOptions): Promise<Result> {
    const { proposals, queue, driver, settings } = this.#runtime;
    this.#runtime.checkProposable(0);
    options.signal?.throwIfAborted();
    const bytes = settings.codec.encode(command);
    if (bytes.length > settings.maxCommandBytes) {
      const message = `the command has ${bytes.length} bytes, more than maxCommandBytes`;
      throw new RaftError("proposal-dropped", message);
    }
    proposals.checkRoom(bytes.length);
    const deadline = this.#runtime.deadline();
    const { id, result } = proposals.open<Result>(bytes.length, deadline, options.signal);
    const leaderTerm = options.onlyAsLeader ? (options.term ?? 0) : null;
    queue.add(id, wrapCommand(id, bytes, this.#takeMemory), leaderTerm);
    driver.schedule();
    return result;
  }

  /**
   * Waits until every write acknowledged before the call is applied here, and resolves with that
   * index. A read of the state machine is then linearizable. Works on any member.
   *
   * @throws RaftError `read-unavailable`, `stopped`; the signal's reason
   */
  readBarrier(options: WaitOptions = {}): Promise<number> {
    warnOfUnknownOptions("RaftGroup.readBarrier", options, WAIT_OPTIONS);
    try {
      this.#runtime.checkRunning();
      options.signal?.throwIfAborted();
    } catch (error) {
      return Promise.reject(error);
    }
    const read = this.#runtime.reads.wait(this.#runtime.deadline(), options.signal);
    this.#runtime.driver.schedule();
    return read;
  }

  /**
   * Resolves with the leader's ID as soon as one is known. If that takes long, the `unreachable`
   * event says why.
   *
   * @throws RaftError `stopped` or a fatal error if this member stops; the signal's reason
   */
  async waitForLeader(options: WaitOptions = {}): Promise<NodeId> {
    warnOfUnknownOptions("RaftGroup.waitForLeader", options, WAIT_OPTIONS);
    this.#runtime.checkRunning();
    await this.#runtime.waits.until(() => this.#runtime.leader !== NONE, {
      deadline: Number.POSITIVE_INFINITY,
      signal: options.signal,
      expired: () => new RaftError("unavailable", "there is no leader"),
    });
    return this.#runtime.leader;
  }

  /**
   * Adds a voter. Start it with `join: true`. Adding a learner and promoting it puts the quorum at
   * less risk.
   *
   * @throws RaftError as `propose` does; also `proposal-dropped` while another change is in
   * progress
   */
  async addMember(
    member: Omit<MemberOptions, "learner">,
    options: MembershipOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions("RaftGroup.addMember", options, MEMBERSHIP_OPTIONS);
    warnOfUnknownOptions("RaftGroup.addMember", member, MEMBER_OPTIONS);
    await this.#membership.change([{ type: "add", member }], options);
  }

  /**
   * Adds a non-voting member that receives the log.
   *
   * @throws RaftError as `addMember` does
   */
  async addLearner(
    member: Omit<MemberOptions, "learner">,
    options: MembershipOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions("RaftGroup.addLearner", options, MEMBERSHIP_OPTIONS);
    warnOfUnknownOptions("RaftGroup.addLearner", member, MEMBER_OPTIONS);
    await this.#membership.change([{ type: "add-learner", member }], options);
  }

  /**
   * Makes a learner a voter. See `waitForMember`.
   *
   * @throws RaftError as `addMember` does; `invalid-config` for an unknown member
   */
  async promote(id: NodeId, options: MembershipOptions = {}): Promise<void> {
    warnOfUnknownOptions("RaftGroup.promote", options, MEMBERSHIP_OPTIONS);
    await this.#membership.change([{ type: "promote", id }], options);
  }

  /**
   * Makes a voter a learner.
   *
   * @throws RaftError as `promote` does
   */
  async demote(id: NodeId, options: MembershipOptions = {}): Promise<void> {
    warnOfUnknownOptions("RaftGroup.demote", options, MEMBERSHIP_OPTIONS);
    await this.#membership.change([{ type: "demote", id }], options);
  }

  /**
   * Removes a member. It is notified and then receives no more messages.
   *
   * @throws RaftError as `promote` does
   */
  async removeMember(id: NodeId, options: MembershipOptions = {}): Promise<void> {
    warnOfUnknownOptions("RaftGroup.removeMember", options, MEMBERSHIP_OPTIONS);
    await this.#membership.change([{ type: "remove", id }], options);
  }

  /** Changes a member's address or context. @throws RaftError as `promote` does */
  async updateMember(
    member: Omit<MemberOptions, "learner">,
    options: MembershipOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions("RaftGroup.updateMember", options, MEMBERSHIP_OPTIONS);
    warnOfUnknownOptions("RaftGroup.updateMember", member, MEMBER_OPTIONS);
    await this.#membership.update(member, options);
  }

  /**
   * Makes several changes atomically by joint consensus (Raft dissertation §4.3). During the
   * transition, both the old and the new voters must agree. Resolves once only the new
   * configuration applies.
   *
   * @throws RaftError as `promote` does; `invalid-config` if a member is named twice;
   * `proposal-uncertain` if the group is still in the joint configuration, which it leaves
   * automatically
   *
   * @example
   * ```ts
   * await group.changeMembers([
   *   { type: "add", member: { id: 4, address: "10.0.0.4:7400", context: new Uint8Array() } },
   *   { type: "remove", id: 1 },
   * ]);
   * ```
   */
  async changeMembers(
    changes: readonly MemberChange[],
    options: MembershipOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions("RaftGroup.changeMembers", options, MEMBERSHIP_OPTIONS);
    await this.#membership.change(changes, options);
  }

  /**
   * Transfers leadership to a voter and resolves when that voter leads. On the leader, `to` may be
   * omitted to choose the recently active voter with the longest log.
   *
   * @throws RaftError `proposal-dropped` if it takes more than two election timeouts;
   * `invalid-config` if there is no candidate
   *
   * @example
   * ```ts
   * if (group.isLeader) await group.transferLeadership();
   * await group.close(); // nobody waits for an election
   * ```
   */
  async transferLeadership(to: NodeId = this.#runtime.bestSuccessor()): Promise<void> {
    const { driver, waits, settings } = this.#runtime;
    this.#runtime.checkRunning();
    if (this.#runtime.leader === to) return;
    const led = waits.until(() => this.#runtime.leader === to, {
      deadline: settings.clock.now() + 2 * settings.electionTicks * settings.tickMs,
      expired: () => new RaftError("proposal-dropped", `member ${to} did not become the leader`),
    });
    driver.raw.transferLeader(to);
    driver.schedule();
    await led;
  }

  /**
   * Resolves once a member has caught up with the leader's current log. Call it on the leader, for
   * example before promoting a learner.
   *
   * @throws RaftError `unavailable` if this member is not the leader; `invalid-config` for an
   * unknown member; the signal's reason
   *
   * @example
   * ```ts
   * await group.addLearner(member);
   * await group.waitForMember(member.id, { signal: AbortSignal.timeout(60_000) });
   * await group.promote(member.id);
   * ```
   */
  async waitForMember(id: NodeId, options: WaitOptions = {}): Promise<void> {
    warnOfUnknownOptions("RaftGroup.waitForMember", options, WAIT_OPTIONS);
    const { driver, waits } = this.#runtime;
    this.#runtime.checkRunning();
    const { lastIndex } = driver.raw.status();
    const hasAll = (): boolean => {
      if (!this.isLeader) throw new RaftError("unavailable", "this member is not the leader");
      const progress = driver.raw.status().progress.get(id);
      if (!progress) throw new RaftError("invalid-config", `there is no member ${id}`);
      return progress.match >= lastIndex;
    };
    await waits.until(hasAll, {
      deadline: Number.POSITIVE_INFINITY,
      signal: options.signal,
      expired: () => new RaftError("unavailable", `member ${id} has not caught up with the leader`),
    });
  }

  /**
   * Starts an election immediately. The others reject it while they have an active leader; use
   * `transferLeadership` in that case.
   */
  campaign(): void {
    this.#runtime.checkRunning();
    this.#runtime.driver.raw.campaign();
    this.#runtime.driver.schedule();
  }

  /**
   * Makes a follower forget a leader that is known to be gone, so that it grants votes immediately.
   * Does nothing on the leader.
   */
  forgetLeader(): void {
    this.#runtime.checkRunning();
    this.#runtime.driver.raw.forgetLeader();
    this.#runtime.driver.schedule();
  }

  /** Replaces the option `priority` from the next election on. @throws RaftError `invalid-config` */
  setPriority(priority: number): void {
    this.#runtime.checkRunning();
    this.#runtime.driver.raw.setPriority(priority);
  }

  /**
   * Takes a snapshot now. Resolves with its index once it is durable and the log is compacted,
   * except for `keepEntries`. Resolves immediately if the newest snapshot is up to date.
   *
   * @throws RaftError `unavailable` when it was not taken within `requestTimeoutMs`, see
   * `status().snapshotError`; `stopped`; the signal's reason
   */
  async takeSnapshot(options: WaitOptions = {}): Promise<number> {
    warnOfUnknownOptions("RaftGroup.takeSnapshot", options, WAIT_OPTIONS);
    const { driver, waits } = this.#runtime;
    this.#runtime.checkRunning();
    const { applied, snapshotter } = driver;
    if (snapshotter.newest < applied) snapshotter.want();
    driver.schedule();
    await waits.until(() => snapshotter.newest >= applied, {
      deadline: this.#runtime.deadline(),
      signal: options.signal,
      expired: () => {
        const cause = { cause: snapshotter.lastError };
        return new RaftError("unavailable", `no snapshot up to ${applied} was taken`, cause);
      },
    });
    return snapshotter.newest;
  }

  /** All members as of the last applied entry, by ID. */
  members(): readonly Member[] {
    return this.#runtime.driver.membership.list();
  }

  /** Returns this member's status, including replication progress on the leader. */
  status(): GroupStatus {
    const { settings, storage, driver, proposals, reads, diskFull, silence } = this.#runtime;
    const { id, clusterId } = settings;
    const { role, lead, term, commit, progress } = driver.raw.status();
    return {
      id,
      clusterId,
      role,
      leader: lead,
      term,
      commit,
      applied: driver.applied,
      lastIndex: storage.memory.lastIndex(),
      firstIndex: storage.memory.firstIndex(),
      snapshotIndex: driver.snapshotter.newest,
      confState: driver.membership.confState,
      pendingProposals: proposals.size,
      pendingBytes: proposals.bytes,
      pendingReads: reads.size,
      diskFull,
      snapshotError: driver.snapshotter.lastError,
      unreachable: silence.ids,
      progress,
    };
  }

  /** Calls `listener` with each event of this name from now on. */
  on<Name extends keyof RaftGroupEvents>(
    name: Name,
    listener: (...values: RaftGroupEvents[Name]) => void,
  ): this {
    this.#runtime.events.on(name, listener);
    return this;
  }

  /** Removes a listener added with `on`. */
  off<Name extends keyof RaftGroupEvents>(
    name: Name,
    listener: (...values: RaftGroupEvents[Name]) => void,
  ): this {
    this.#runtime.events.off(name, listener);
    return this;
  }

  /**
   * Stops this member without further writes. Data that is not yet durable may be lost, and pending
   * calls reject with `stopped`. For a graceful shutdown, transfer leadership first.
   */
  close(): Promise<void> {
    this.#closing ??= this.#runtime.close();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Binds the address, then opens storage. If either fails, nothing is left open. */
async function prepare<Command, Result>(
  options: RaftGroupOptions<Command, Result>,
  onDiskFull: (full: boolean) => void,
): Promise<OpenedStorage> {
  try {
    await options.transport.bind?.();
    const { stateMachine } = options;
    return await openStorage(withDiskMetrics(options), onDiskFull, (state, at, open) =>
      stateMachine.restore(state, at, open),
    );
  } catch (error) {
    await options.transport[Symbol.asyncDispose]();
    throw error;
  }
}

/** Wraps the storage's disk to record the duration of the log's fdatasync calls. */
function withDiskMetrics<Command, Result>(
  options: RaftGroupOptions<Command, Result>,
): RaftGroupOptions<Command, Result> {
  const { storage, metrics } = options;
  if (storage === "memory" || !metrics) return options;
  const { directory, disk = new NodeDisk() } = storage;
  const measuring = measuredDisk(disk, `${directory}/log`, metrics);
  return { ...options, storage: { ...storage, disk: measuring } };
}
