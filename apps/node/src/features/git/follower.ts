import { GIT_LIMITS, type GitObstacle } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import type { ApiServer } from "../../api/api-server.js";
import { NodeError } from "../../errors.js";
import { withLimit } from "../../limited.js";
import { type Change, withChange } from "../../state/writes/settings.js";
import { type EarlierParts, readEarlier } from "./earlier-files.js";
import type { Follows } from "./follows.js";
import { type Report, readCommit } from "./program/protocol.js";
import type { FollowRecord } from "./records.js";
import {
  explainFailure,
  gitInputs,
  isCertificateFailure,
  type Poll,
  type Remote,
  readPoll,
  whyNoGit,
} from "./remote.js";
import { runProgram } from "./run-program.js";
import { runSandbox, type SandboxResult, type SandboxRun } from "./sandbox/sandbox.js";
import { AUTHOR, deploymentsSince, isSsh, pauseForStop } from "./state.js";
import type { SystemCas } from "./system-cas.js";

/** The parts of the daemon that a {@link Follower} uses. */
export interface FollowerParts extends EarlierParts {
  readonly api: ApiServer;
  readonly follows: Follows;
  readonly systemCas: SystemCas;
  /** Returns a private directory for the sandboxes and their sockets. */
  readonly workDirectory: () => Promise<string>;
}

/** One step of the leader for one project. The signal aborts once the record or the leadership is outdated. */
export interface Turn {
  readonly project: string;
  readonly record: FollowRecord;
  readonly leadership: number;
  readonly signal: AbortSignal;
}

type Sandbox = Pick<SandboxRun, "workDirectory" | "signal">;

/** The runs of one commit that may end without a report, as when the leader changes or the fetch fails. */
const TRIES_MAX = 3;

/** Polls a project's branch, or deploys its newest commit, and stores the result. */
export class Follower {
  readonly #parts: FollowerParts;
  readonly #turn: Turn;

  constructor(parts: FollowerParts, turn: Turn) {
    this.#parts = parts;
    this.#turn = turn;
  }

  /** Asks for the head of the branch. It writes nothing if nothing has changed. */
  async poll(): Promise<void> {
    const { record } = this.#turn;
    const { head, obstacle, pin } = await this.#poll();
    const isNewHead = head !== undefined && head.id !== record.newest?.id;
    const isSame = !isNewHead && obstacle?.reason === record.unreachable?.obstacle.reason;
    if (isSame && pin === undefined && record.asked === record.answered) return;

    const newest = isNewHead ? { id: head.id, at: Date.now() } : undefined;
    const unreachable = this.#unreachable(obstacle);
    await this.#write({
      ...pin,
      branch: head?.branch,
      newest,
      unreachable,
      answered: record.asked,
    });
  }

  /** Deploys the newest commit. Rejects if the run has ended without a report, and is to be repeated. */
  async deploy(): Promise<void> {
    const { view, vault } = this.#parts;
    const { project, record } = this.#turn;
    const { running, accepted, outcome } = record;
    const paused = pauseForStop(view, project, record);
    if (paused !== undefined) return this.#write({ paused });
    const interruption = this.#whyNotRepeat();
    if (interruption !== undefined)
      return this.#conclude(this.#failure("deployment", interruption));
    const sandbox = await this.#sandbox();
    if ("reason" in sandbox) return this.#giveUp(sandbox);

    const remote = await this.#remote();
    const { source, ...past } = await readEarlier(project, record, this.#parts, sandbox.signal);
    // An interrupted run may have changed the project, and the hint of a waiting commit names that commit.
    const lastInputs = running || outcome?.state === "waiting" ? undefined : outcome?.inputs;
    const { variables } = remote.credentials;
    const job = { project, directory: record.directory, variables, accepted, lastInputs, ...past };
    await this.#write({ running: { revision: view.revision, tries: (running?.tries ?? 0) + 1 } });

    const result = await runProgram(this.#parts.api, remote, job, sandbox);
    const report = result.report ?? this.#withoutReport(result);
    if (report === undefined) return this.#failFetch(explainFailure(remote, result, "fetch"));

    const { origin } = past.earlier;
    const also = report.kept && [
      await vault.putOp(project, "files", { origin, files: report.kept, source }),
    ];
    await this.#conclude(report, readCommit(result.stdout), also);
  }

  async #poll(): Promise<Poll> {
    const sandbox = await this.#sandbox();
    if ("reason" in sandbox) return { obstacle: sandbox };
    const remote = await this.#remote();
    const { systemCas } = this.#parts;
    const { record } = remote;
    const ca = record.ca || isSsh(record.url) ? undefined : await systemCas.of(record.url);
    if (ca !== undefined) {
      const poll = await runPoll({ ...remote, record: { ...record, ca } }, sandbox);
      if (!poll.obstacle || !isCertificateFailure(poll.obstacle.message)) return poll;
      systemCas.discard(record.url);
    }
    return runPoll(remote, sandbox);
  }

  /** Returns why an interrupted run must not be repeated, if there is one and it must not. */
  #whyNotRepeat(): string | undefined {
    const { project, record } = this.#turn;
    if (record.running === undefined) return undefined;
    const { revision, tries } = record.running;
    const failed = deploymentsSince(this.#parts.view, project, revision).find(
      ({ author, phase, tasks }) => author === AUTHOR && phase === "failed" && tasks,
    );
    if (failed !== undefined) return failed.failure?.message ?? "its deployment has failed";
    return tries >= TRIES_MAX ? `its deployment was interrupted ${tries} times` : undefined;
  }

  /** Returns the failure of a run that has exceeded a limit, or undefined if the fetch has failed. Otherwise throws. */
  #withoutReport({ status, stdout, stderr }: SandboxResult): Report | undefined {
    this.#turn.signal.throwIfAborted();
    const { bytes, files, fetchMs, deployMs } = GIT_LIMITS;
    if (/No space left|[Oo]ut of memory|unable to write/.test(stderr)) {
      const limits = `${bytes / 2 ** 20} MiB, with its download, or ${files} files`;
      return this.#failure("too-large", `it exceeds the limit of ${limits}`);
    }
    const isFetched = readCommit(stdout) !== undefined;
    if (status === null) {
      const [step, limitMs] = isFetched ? ["deployment", deployMs] : ["download", fetchMs];
      const cause = `its ${step} took more than ${limitMs / 60_000} min`;
      return this.#failure(isFetched ? "deployment" : "too-large", cause);
    }
    if (isFetched) throw new NodeError("failed", stderr.trim().split("\n")[0] ?? "");
    return undefined;
  }

  #failure(reason: string, cause: string): Report {
    const { project, record } = this.#turn;
    const message = `commit ${record.newest?.id.slice(0, 12)} has failed: ${cause}`;
    const hint = `push a fix or a revert, or run flotilla git check ${project} to try it again`;
    return { state: "failed", obstacle: { reason, message, hint } };
  }

  /** Stores the outcome of a commit. The fetched one may be newer than the last poll's. */
  #conclude(
    { state, obstacle, inputs, file, isFolder }: Report,
    fetched?: { readonly id: string; readonly subject: string },
    also?: readonly RequestOp[],
  ): Promise<void> {
    const { record } = this.#turn;
    const newest = { ...record.newest!, ...fetched };
    const result =
      state === "same"
        ? record.outcome!
        : { state, ...(inputs && { inputs }), ...(obstacle && { obstacle }) };
    const outcome = { ...result, commit: newest.id };
    const deployed = outcome.state === "current" ? { ...newest, at: Date.now() } : undefined;
    // A build can add consequences to those that were accepted.
    const accepted = state === "waiting" ? undefined : null;
    return this.#write(
      { running: null, failedFetches: null, newest, outcome, deployed, accepted, file, isFolder },
      also,
    );
  }

  /** Fails a commit that the server lists but does not deliver. Each poll would otherwise end its finding. */
  #failFetch(obstacle: GitObstacle): Promise<void> {
    const failedFetches = (this.#turn.record.failedFetches ?? 0) + 1;
    if (failedFetches < TRIES_MAX) return this.#giveUp(obstacle, failedFetches);
    return this.#conclude(this.#failure("deployment", obstacle.message));
  }

  /** Ends a run that could not read the repository. The next successful poll starts another. */
  #giveUp(obstacle: GitObstacle, failedFetches?: number): Promise<void> {
    const outcome = this.#turn.record.running ? null : undefined;
    const unreachable = this.#unreachable(obstacle);
    return this.#write({ running: null, failedFetches, outcome, unreachable });
  }

  #unreachable(obstacle: GitObstacle | undefined): FollowRecord["unreachable"] | null {
    return obstacle ? { obstacle, at: this.#turn.record.unreachable?.at ?? Date.now() } : null;
  }

  async #remote(): Promise<Remote> {
    const { project, record } = this.#turn;
    const credentials = (await this.#parts.vault.read(project, "credentials")) ?? { variables: {} };
    return { project, record, credentials };
  }

  /** Returns the place for `git`, or why this machine cannot run it. */
  async #sandbox(): Promise<Sandbox | GitObstacle> {
    const { record, signal } = this.#turn;
    return whyNoGit(record.url) ?? { workDirectory: await this.#parts.workDirectory(), signal };
  }

  #write(change: Change<FollowRecord>, also: readonly RequestOp[] = []): Promise<void> {
    const { project, record, leadership, signal } = this.#turn;
    const apply = (present: FollowRecord | undefined) => {
      signal.throwIfAborted();
      if (!isSameFollow(present, record))
        throw new NodeError("failed", "its settings have changed");
      return { record: withChange(present, change), also };
    };
    return this.#parts.follows.update(project, apply, leadership).then(() => undefined);
  }
}

async function runPoll(remote: Remote, sandbox: Sandbox): Promise<Poll> {
  const result = await withLimit(sandbox.signal, GIT_LIMITS.pollMs, (signal) =>
    runSandbox({ ...sandbox, ...gitInputs("poll", remote), signal }),
  );
  return readPoll(remote, result);
}

/** Tells whether work that began with an earlier record may continue. */
export function isSameFollow(
  present: FollowRecord | undefined,
  earlier: FollowRecord,
): present is FollowRecord {
  const { since, generation } = earlier;
  return present?.since === since && present.generation === generation && !present.paused;
}
