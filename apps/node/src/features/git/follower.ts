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
import { explainFailure, gitInputs, type Poll, type Remote, readPoll, whyNoGit } from "./remote.js";
import { runProgram } from "./run-program.js";
import type { OutsideNetwork } from "./sandbox/private-network.js";
import { runSandbox, type SandboxResult, type SandboxRun } from "./sandbox/sandbox.js";
import { AUTHOR, deploymentsSince, pauseForStop } from "./state.js";

/** The parts of the daemon that a {@link Follower} uses. */
export interface FollowerParts extends EarlierParts {
  readonly api: ApiServer;
  readonly follows: Follows;
  readonly outside: OutsideNetwork;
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

type Sandbox = Pick<SandboxRun, "workDirectory" | "network" | "signal">;

/** The runs of one commit that may end without a report, as when the leader changes. */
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
    const { source, ...past } = await readEarlier(project, record, this.#parts);
    // An interrupted run may have changed the project, and the hint of a waiting commit names that commit.
    const lastInputs = running || outcome?.state === "waiting" ? undefined : outcome?.inputs;
    const { variables } = remote.credentials;
    const job = { project, directory: record.directory, variables, accepted, lastInputs, ...past };
    await this.#write({ running: { revision: view.revision, tries: (running?.tries ?? 0) + 1 } });

    const result = await runProgram(this.#parts.api, remote, job, sandbox);
    const report = result.report ?? this.#withoutReport(result);
    if (report === undefined) return this.#giveUp(explainFailure(remote, result, "fetch"));

    const { origin, files } = past.earlier;
    const kept = files.filter(({ path }) => report.kept?.includes(path));
    const also = report.kept && [
      await vault.putOp(project, "files", { origin, files: kept, source }),
    ];
    await this.#conclude(report, readCommit(result.stdout), also);
  }

  async #poll(): Promise<Poll> {
    const sandbox = await this.#sandbox();
    if ("reason" in sandbox) return { obstacle: sandbox };
    const remote = await this.#remote();
    const result = await withLimit(sandbox.signal, GIT_LIMITS.pollMs, (signal) =>
      runSandbox({ ...sandbox, ...gitInputs("poll", remote), signal }),
    );
    return readPoll(remote, result);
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
      { running: null, newest, outcome, deployed, accepted, file, isFolder },
      also,
    );
  }

  /** Ends a run that could not read the repository. The next successful poll starts another. */
  #giveUp(obstacle: GitObstacle): Promise<void> {
    const outcome = this.#turn.record.running ? null : undefined;
    return this.#write({ running: null, outcome, unreachable: this.#unreachable(obstacle) });
  }

  #unreachable(obstacle: GitObstacle | undefined): FollowRecord["unreachable"] | null {
    return obstacle ? { obstacle, at: this.#turn.record.unreachable?.at ?? Date.now() } : null;
  }

  async #remote(): Promise<Remote> {
    const { project, record } = this.#turn;
    const credentials = (await this.#parts.vault.read(project, "credentials")) ?? { variables: {} };
    return { project, record, credentials };
  }

  /** Returns the place and the network for `git`, or why this machine has none. */
  async #sandbox(): Promise<Sandbox | GitObstacle> {
    const { record, signal } = this.#turn;
    const obstacle = whyNoGit(record.url);
    if (obstacle !== undefined) return obstacle;

    const network = record.isUrlLimited ? await this.#parts.outside.get() : undefined;
    if (record.isUrlLimited && network === undefined) {
      const message = `cannot read ${record.url}: the URL of a limited credential needs container networks on the leader`;
      return {
        reason: "no-git",
        message,
        hint: "run flotilla doctor, or let an admin give the URL",
      };
    }
    return { workDirectory: await this.#parts.workDirectory(), network, signal };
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

/** Tells whether work that began with an earlier record may continue. */
export function isSameFollow(
  present: FollowRecord | undefined,
  earlier: FollowRecord,
): present is FollowRecord {
  const { since, generation } = earlier;
  return present?.since === since && present.generation === generation && !present.paused;
}
