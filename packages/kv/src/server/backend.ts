import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { KvError } from "@flotilla/kv-client";
import type {
  Author,
  Command,
  CommandResult,
  PlainCommand,
  ResponseHeader,
} from "@flotilla/kv-client/internal";
import { RaftError } from "@flotilla/raft";
import { AuthGuard, type Caller } from "../auth/auth-guard.js";
import { ANONYMOUS, TRUSTED } from "../auth/authorize.js";
import type { TokenProvider } from "../auth/token-provider.js";
import type { Lessor } from "../lease/lessor.js";
import { RequestGate } from "../limits/request-gate.js";
import type { MvccStore } from "../store/mvcc-store.js";
import type { TaskListener } from "../task-listener.js";
import type { WatchHub } from "../watch/watch-hub.js";
import { LeaderWatch } from "./leader-watch.js";
import type { ReplicatedLog } from "./replicated-log.js";
import { AlarmService } from "./services/alarm-service.js";

/** Limits on client requests. */
export interface Limits {
  /** Operations in one transaction, nested ones included. */
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  /** Above this `dbSizeInUse`, only reads and deletes are accepted. */
  readonly quotaBytes: number;
  /** How long a write waits for a leader; etcd's 5 s and two election timeouts. */
  readonly requestTimeoutMs: number;
  /** Maximum concurrent calls and streams per connection; null for no limit. */
  readonly maxConcurrentStreams: number | null;
  /** Maximum number of learners. */
  readonly maxLearners: number;
  /** Rejects membership changes that would leave no quorum of started, healthy members. */
  readonly strictReconfigCheck: boolean;
}

/** Delay before a dropped proposal is retried. */
const RETRY_MS = 50;
/** Dropped proposals tolerated while there is a leader. More mean that the log is full. */
const REFUSALS_MAX = 3;
/**
 * Refusals that mean a change of leader. Their text travels between members of different versions, so
 * @flotilla/raft must keep these phrases.
 */
const LEADERSHIP_MOVES =
  /does not lead|is not the leader|is being transferred|member \d+ leads|^lost: the leader/;
/** Maximum attempts of a command that fails because roles changed concurrently. */
const AUTHOR_TRIES = 5;

/** etcd's defaults. */
export const DEFAULT_LIMITS: Limits = {
  maxTxnOps: 128,
  maxRequestBytes: 1.5 * 1024 * 1024,
  quotaBytes: 2 * 1024 * 1024 * 1024,
  requestTimeoutMs: 7000,
  maxConcurrentStreams: null,
  maxLearners: 1,
  strictReconfigCheck: true,
};

/** The parts of one member that its services share. */
export interface BackendParts {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly store: MvccStore;
  readonly hub: WatchHub;
  readonly lessor: Lessor;
  readonly log: ReplicatedLog;
  readonly limits: Limits;
  readonly electionMs: number;
  readonly tokens: TokenProvider;
  /** The server version reported to clients. */
  readonly version: string;
}

/** The abort signal and caller of a proposal. */
export interface ProposalOptions {
  readonly signal?: AbortSignal | undefined;
  /** Absent for the embedding process, which has full access. */
  readonly caller?: Caller | undefined;
}

type ResultOf<T extends Command["type"]> = Extract<CommandResult, { type: T }>;

/** The interface between a member and its services: state, proposals and response headers. */
export class Backend {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly store: MvccStore;
  readonly hub: WatchHub;
  readonly lessor: Lessor;
  readonly log: ReplicatedLog;
  readonly limits: Limits;
  readonly electionMs: number;
  readonly version: string;
  readonly alarms: AlarmService;
  /** Enforces per-prefix rate limits. */
  readonly gate: RequestGate;
  /** Authenticates and authorizes callers. */
  readonly guard: AuthGuard;
  /** The current leader. The member updates it from the log's events. */
  readonly leadership: LeaderWatch;
  /** True while this member is a learner. The member updates it from the log's events. */
  learner = false;
  /** Whether a learner serves all requests. */
  learnersServe = false;
  onTaskOutcome: TaskListener | undefined;
  /** Counts of `/health` results. */
  readonly health: { passed: number; failed: number } = { passed: 0, failed: 0 };
  #header: ResponseHeader;

  constructor(parts: BackendParts) {
    this.clusterId = parts.clusterId;
    this.memberId = parts.memberId;
    this.store = parts.store;
    this.hub = parts.hub;
    this.lessor = parts.lessor;
    this.log = parts.log;
    this.limits = parts.limits;
    this.electionMs = parts.electionMs;
    // Three election timeouts, as in etcd, which allows for a failed first round.
    this.leadership = new LeaderWatch(3 * parts.electionMs);
    this.version = parts.version;
    const { store, tokens } = parts;
    this.guard = new AuthGuard(store, tokens, (signal) => this.readBarrier(signal));
    store.onAuth = (change, index) => tokens.changed(change, index);
    this.alarms = new AlarmService(this);
    this.gate = new RequestGate(() => store.limits);
    this.#header = this.#headerAt(0, 0);
  }

  #headerAt(revision: number, raftTerm: number): ResponseHeader {
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm };
  }

  /** Returns the response header for `revision`. The object is reused while it is unchanged. */
  header(revision: number = this.store.revision): ResponseHeader {
    const term = this.store.appliedTerm;
    if (this.#header.revision !== revision || this.#header.raftTerm !== term) {
      this.#header = this.#headerAt(revision, term);
    }
    return this.#header;
  }

  /**
   * Replicates a command. Rejects with a KvError for command and log errors. A proposal that was
   * certainly dropped is retried until there is a leader or the request times out. While
   * authentication is on, the command carries `author`, by default the trusted embedding process.
   */
  propose<T extends PlainCommand["type"]>(
    command: PlainCommand & { readonly type: T },
    signal?: AbortSignal,
    author: Author = TRUSTED,
  ): Promise<ResultOf<T>> {
    const enabled = this.guard.enabled;
    const sent: Command = enabled ? { type: "authored", author, command } : command;
    const options = signal === undefined ? undefined : { signal };
    const deadline = performance.now() + this.limits.requestTimeoutMs;
    const done = (result: CommandResult): ResultOf<T> | Promise<ResultOf<T>> => {
      if (result.type !== "error") return result as ResultOf<T>;
      // Authentication was enabled while the command was in flight without an author.
      if (result.error.code === "user-empty" && author.trusted && !enabled && this.guard.enabled) {
        return this.propose<T>(command, signal, author);
      }
      throw result.error;
    };
    // Avoid async functions here: on the write path, each costs as much as the request's codec.
    return this.log
      .propose(sent, options)
      .then(done, (error: unknown) =>
        this.#proposeAgain(error, sent, { options, deadline }).then(done),
      );
  }

  /**
   * Replicates a command on behalf of a caller. Every write passes through here, so the caller is
   * identified only while authentication is on.
   */
  proposeFor<T extends PlainCommand["type"]>(
    command: PlainCommand & { readonly type: T },
    options: ProposalOptions | undefined,
  ): Promise<ResultOf<T>> {
    const { guard } = this;
    const signal = options?.signal;
    if (options?.caller === undefined) return this.propose<T>(command, signal);
    if (!guard.enabled) return this.propose<T>(command, signal, ANONYMOUS);
    return this.#proposeAs<T>(command, options.caller, signal);
  }

  async #proposeAs<T extends PlainCommand["type"]>(
    command: PlainCommand & { readonly type: T },
    caller: Caller,
    signal: AbortSignal | undefined,
  ): Promise<ResultOf<T>> {
    for (let revision = -1, tries = 1; ; tries++) {
      const author = await this.guard.author(caller, signal);
      try {
        return await this.propose<T>(command, signal, author);
      } catch (error) {
        // Roles changed in flight, so the command had no effect. Retry only with a newer auth
        // revision: a token may carry its own, outdated one.
        const isOld = KvError.is(error) && error.code === "auth-old-revision";
        if (!isOld || author.revision <= revision || tries === AUTHOR_TRIES) throw error;
        revision = author.revision;
      }
    }
  }

  /** Retries a proposal while it was certainly dropped. `refusal` is the first attempt's error. */
  async #proposeAgain(
    refusal: unknown,
    command: Command,
    { options, deadline }: { options: { signal: AbortSignal } | undefined; deadline: number },
  ): Promise<CommandResult> {
    let error = refusal;
    for (let refusals = 0; ;) {
      if (!RaftError.is(error) || error.code !== "proposal-dropped") throw toKvError(error);
      const isFull = this.leadership.leader !== 0 && !LEADERSHIP_MOVES.test(error.message);
      if (isFull && ++refusals > REFUSALS_MAX) {
        throw new KvError("too-many-requests", undefined, { cause: error });
      }
      if (performance.now() >= deadline) throw toKvError(error);
      await sleep(RETRY_MS, undefined, options).catch((aborted: unknown) => {
        throw toKvError(aborted);
      });
      try {
        return await this.log.propose(command, options);
      } catch (again) {
        error = again;
      }
    }
  }

  /** After this resolves, a read sees every write that was acknowledged before the call. */
  async readBarrier(signal?: AbortSignal): Promise<void> {
    try {
      await this.log.readBarrier(signal === undefined ? undefined : { signal });
    } catch (error) {
      throw toKvError(error);
    }
  }

  checkSize(requestBytes: number): void {
    if (requestBytes > this.limits.maxRequestBytes) throw new KvError("request-too-large");
  }

  /** A learner answers only Status, Snapshot and serializable ranges. */
  checkNotLearner(): void {
    if (this.learner && !this.learnersServe) throw new KvError("learner-not-supported");
  }
}

/** Converts a Raft or other error to the corresponding etcd error, keeping the cause. */
export function toKvError(error: unknown): KvError {
  if (KvError.is(error)) return error;
  const cause = { cause: error };
  if (!RaftError.is(error)) {
    const message = messageOf(error);
    const cancelled = error instanceof Error && error.name === "AbortError";
    return new KvError(cancelled ? "cancelled" : "internal", message, cause);
  }
  switch (error.code) {
    case "proposal-dropped":
      return new KvError("no-leader", undefined, cause);
    case "proposal-uncertain":
    case "read-unavailable":
      return new KvError("timeout", undefined, cause);
    case "stopped":
    case "storage-failed":
      return new KvError("stopped", undefined, cause);
    case "disk-full":
      return new KvError("no-space", undefined, cause);
    default:
      return new KvError("internal", error.message, cause);
  }
}
