import { setTimeout as sleep } from "node:timers/promises";
import type { StoreMemberInfo } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { RaftError, type RaftErrorCode } from "@flotilla/raft";
import type { Member, MembershipOptions } from "@flotilla/raft/node";
import type { Backend } from "../backend.js";
import { toKvError } from "../backend.js";
import {
  addedMemberId,
  attributesOf,
  consensusId,
  encodeAttributes,
  memberInfo,
  peerAddress,
  publicId,
} from "../member-record.js";
import type { RequestOptions } from "./kv-service.js";
import {
  isInSync,
  mayAdd,
  mayRemove,
  ReconfigurationCheck,
  silentVoters,
} from "./reconfiguration.js";

/** Timeout per attempt of a membership change, which the leader may drop. */
const ATTEMPT_MS = 1000;
const RETRY_MS = 50;
/** Time allowed for newly started members to publish their names. */
const STARTING_MS = 1000;
/** Errors after which the change may be retried. */
const AGAIN: ReadonlySet<RaftErrorCode> = new Set(["proposal-dropped", "proposal-uncertain"]);

/** Forwards a promotion to the leader, which knows the learner's progress. Rejects with KvError. */
export interface PromotionPort {
  promote(id: bigint, options?: RequestOptions): Promise<void>;
}

/** etcd's Cluster service, free of any RPC library. Every method rejects with KvError. */
export class ClusterService {
  readonly #backend: Backend;
  readonly #leader: PromotionPort;

  constructor(backend: Backend, leader: PromotionPort) {
    this.#backend = backend;
    this.#leader = leader;
  }

  async list(linearizable: boolean, options?: RequestOptions): Promise<readonly StoreMemberInfo[]> {
    if (linearizable) await this.#backend.readBarrier(options?.signal);
    return this.#members();
  }

  /** Start the new member with these peer URLs and the state "existing". */
  async add(
    peerUrls: readonly string[],
    learner: boolean,
    options?: RequestOptions,
  ): Promise<{ readonly member: StoreMemberInfo; readonly members: readonly StoreMemberInfo[] }> {
    await this.#checkCaller(options);
    checkUrls(peerUrls);
    this.#checkNew(peerUrls, learner);
    if (!learner) await this.#checkAdd();
    const context = encodeAttributes({ name: "", peerUrls, clientUrls: [] });
    const id = addedMemberId();
    const member = { id, address: peerAddress(peerUrls), context };
    const { log } = this.#backend;
    await this.#change(
      (options) => {
        this.#checkNew(peerUrls, learner);
        return learner ? log.addLearner(member, options) : log.addMember(member, options);
      },
      (members) => members.some((one) => one.id === id),
    );
    return { member: memberInfo({ ...member, learner }), members: this.#members() };
  }

  async remove(id: bigint, options?: RequestOptions): Promise<readonly StoreMemberInfo[]> {
    await this.#checkCaller(options);
    const member = await this.#find(id, options);
    if (!member.learner) await this.#checkRemove(member.id);
    await this.#change(
      (options) => this.#backend.log.removeMember(member.id, options),
      (members) => members.every((one) => one.id !== member.id),
    );
    return this.#members();
  }

  async update(
    id: bigint,
    peerUrls: readonly string[],
    options?: RequestOptions,
  ): Promise<readonly StoreMemberInfo[]> {
    await this.#checkCaller(options);
    const member = await this.#find(id, options);
    checkUrls(peerUrls);
    await this.#change(
      (options) => {
        this.#checkNewUrls(peerUrls, member.id);
        const context = encodeAttributes({ ...attributesOf(this.#known(id)), peerUrls });
        const updated = { id: member.id, address: peerAddress(peerUrls), context };
        return this.#backend.log.updateMember(updated, options);
      },
      (members) => members.some((one) => one.id === member.id && hasUrls(one, peerUrls)),
    );
    return this.#members();
  }

  /**
   * Makes a learner a voter. Only the leader knows whether it has caught up, so other members
   * forward the request. Rejects with `learner-not-ready` if it has not.
   */
  async promote(
    id: bigint,
    options?: RequestOptions & { readonly forwarded?: boolean },
  ): Promise<readonly StoreMemberInfo[]> {
    await this.#checkCaller(options);
    const member = await this.#find(id, options);
    if (!member.learner) throw new KvError("member-not-learner");
    const { log, limits } = this.#backend;
    if (!log.isLeader) {
      if (options?.forwarded === true) throw new KvError("not-leader");
      await this.#leader.promote(id, options);
      await this.#backend.readBarrier(options?.signal);
      return this.#members();
    }
    if (!isInSync(log.status(), member.id)) throw new KvError("learner-not-ready");
    if (limits.strictReconfigCheck) await this.#started((check) => check.promote());
    await this.#change(
      (options) => this.#backend.log.promote(member.id, options),
      (members) => members.some((one) => one.id === member.id && !one.learner),
    );
    return this.#members();
  }

  #checkNew(peerUrls: readonly string[], learner: boolean): void {
    this.#checkNewUrls(peerUrls, undefined);
    if (!learner) return;
    const { log, limits } = this.#backend;
    const learners = log.members().filter((one) => one.learner).length;
    if (learners >= limits.maxLearners) throw new KvError("too-many-learners");
  }

  async #checkAdd(): Promise<void> {
    if (!this.#backend.limits.strictReconfigCheck) return;
    await this.#started((check) => check.add());
    const { voters } = this.#backend.log.status().confState;
    if (!mayAdd(voters, await this.#silent())) throw new KvError("unhealthy-cluster");
  }

  async #checkRemove(id: number): Promise<void> {
    if (!this.#backend.limits.strictReconfigCheck) return;
    await this.#started((check) => check.remove(id));
    const { voters } = this.#backend.log.status().confState;
    if (!mayRemove(id, voters, await this.#silent())) throw new KvError("unhealthy-cluster");
  }

  /** Retries `check` briefly, because a member that has just started may not have a name yet. */
  async #started(check: (members: ReconfigurationCheck) => void): Promise<void> {
    const { log, memberId } = this.#backend;
    const deadline = performance.now() + STARTING_MS;
    for (;;) {
      try {
        check(new ReconfigurationCheck(log.members(), consensusId(memberId)));
        return;
      } catch (error) {
        if (performance.now() >= deadline) throw error;
      }
      await sleep(RETRY_MS);
    }
  }

  /**
   * Returns the unresponsive voters, which only the leader knows. Its quorum check resets all
   * activity flags, so silent voters are checked a second time after a delay.
   */
  async #silent(): Promise<readonly number[]> {
    const { log, electionMs } = this.#backend;
    const silent = silentVoters(log.status());
    if (silent.length === 0) return silent;
    await sleep(electionMs / 2);
    const still = silentVoters(log.status());
    return silent.filter((id) => still.includes(id));
  }

  #members(): readonly StoreMemberInfo[] {
    return this.#backend.log.members().map(memberInfo);
  }

  /** Only root may change the membership. */
  async #checkCaller(options: RequestOptions | undefined): Promise<void> {
    this.#backend.checkNotLearner();
    await this.#backend.guard.checkAdmin(options?.caller);
  }

  /** A member that was added through another server may not have reached this one yet. */
  async #find(id: bigint, options: RequestOptions | undefined): Promise<Member> {
    const isKnown = this.#backend.log.members().some((one) => publicId(one.id) === id);
    if (!isKnown) await this.#backend.readBarrier(options?.signal);
    return this.#known(id);
  }

  #known(id: bigint): Member {
    const member = this.#backend.log.members().find((one) => publicId(one.id) === id);
    if (member === undefined) throw new KvError("member-not-found");
    return member;
  }

  #checkNewUrls(peerUrls: readonly string[], except: number | undefined): void {
    for (const member of this.#backend.log.members()) {
      if (member.id === except) continue;
      if (attributesOf(member).peerUrls.some((url) => peerUrls.includes(url))) {
        throw new KvError("peer-url-exists");
      }
    }
  }

  /**
   * Makes one membership change. The log accepts one at a time, and a member publishing its name
   * counts as one, so a dropped change is retried until it appears in the member list. The proposal
   * is dropped if the membership has changed since `change` checked it, so those checks apply on
   * all members.
   */
  async #change(
    change: (options: MembershipOptions) => Promise<unknown>,
    isDone: (members: readonly Member[]) => boolean,
  ): Promise<void> {
    const { log, limits } = this.#backend;
    const deadline = performance.now() + limits.requestTimeoutMs;
    for (;;) {
      try {
        await change({ signal: AbortSignal.timeout(ATTEMPT_MS), asOf: log.status().applied });
        return;
      } catch (error) {
        if (isDone(log.members())) return;
        const again = RaftError.is(error) && AGAIN.has(error.code);
        if (!again || performance.now() >= deadline) throw toKvError(error);
      }
      await sleep(RETRY_MS);
    }
  }
}

function checkUrls(urls: readonly string[]): void {
  const valid = (url: string): boolean =>
    /^(https?:\/\/[^/]+:\d+\/?|unixs?:\/\/.+)$/.test(url) && URL.canParse(url);
  if (urls.length === 0 || !urls.every(valid)) throw new KvError("bad-member-urls");
}

function hasUrls(member: Member, peerUrls: readonly string[]): boolean {
  return attributesOf(member).peerUrls.join() === peerUrls.join();
}
