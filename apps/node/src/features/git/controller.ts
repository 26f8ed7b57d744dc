import { isDeepStrictEqual } from "node:util";
import { isActiveDeployment } from "@flotilla/client/internal";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import type { Controller, Engine } from "../../engine/engine.js";
import { Follower, type FollowerParts, isSameFollow } from "./follower.js";
import { refuseUnknown } from "./follows.js";
import type { FollowRecord } from "./records.js";
import { AUTHOR, deploymentsSince, pauseForStop, stateOf, stoppedServices } from "./state.js";

/** The steps of each kind that run at the same time. A deployment has its commit in memory. */
const STEPS_MAX = { poll: 4, deploy: 2 } as const;
/** The pause after a step that has failed. */
const RETRY_MS = 15_000;

interface Step {
  readonly kind: keyof typeof STEPS_MAX;
  readonly record: FollowRecord;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

/** The earliest times of a project's next poll, and of any step after a failure. */
interface Times {
  readonly pollAt: number;
  readonly retryAt: number;
}

/** Starts the polls and deployments of followed projects on the leader. They run in the background. */
export class GitController implements Controller {
  readonly #parts: FollowerParts;
  readonly #engine: Pick<Engine, "leading">;
  readonly #log: Logger;
  readonly #steps = new Map<string, Step>();
  readonly #times = new Map<string, Times>();
  readonly #stopListening: () => void;
  #leadership: number | undefined;
  #alarm: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(parts: FollowerParts, engine: Pick<Engine, "leading">, log: Logger) {
    this.#parts = parts;
    this.#engine = engine;
    this.#log = log;
    // The engine calls no controller once it is deposed, and a manual change must end a run at once.
    this.#stopListening = parts.view.onChange(() => this.#endOutdated());
  }

  async run(leadership: number): Promise<undefined> {
    const { view, follows } = this.#parts;
    this.#leadership = leadership;
    this.#schedule();
    // The records of deployments expire, so the pauses and stops that they cause are stored.
    for (const [project, { value }] of [...view.records.gitFollow]) {
      if (value.paused) continue;
      const stopped = stoppedServices(view, project, value);
      const hasSameStops = isDeepStrictEqual(stopped, value.stopped ?? []);
      if (hasSameStops && !follows.find(project)?.paused) continue;
      await follows.update(
        project,
        (present = refuseUnknown(project)) => ({
          record: { ...present, stopped: stoppedServices(view, project, present) },
        }),
        leadership,
      );
    }
  }

  /** Ends all steps, and starts no more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopListening();
    clearTimeout(this.#alarm);
    this.#endOutdated();
    await Promise.all([...this.#steps.values()].map(({ ended }) => ended));
  }

  get #isLeading(): boolean {
    const isSameTerm = this.#parts.view.engine?.createRevision === this.#leadership;
    return !this.#isClosed && this.#engine.leading && isSameTerm;
  }

  #recordOf(project: string): FollowRecord | undefined {
    const { view, follows } = this.#parts;
    return view.records.gitFollow.has(project) ? follows.find(project) : undefined;
  }

  #endOutdated(): void {
    for (const [project, { kind, record, abort }] of this.#steps) {
      const isStopped = kind === "deploy" && pauseForStop(this.#parts.view, project, record);
      const isCurrent = this.#isLeading && isSameFollow(this.#recordOf(project), record);
      if (isStopped || !isCurrent) abort.abort();
    }
  }

  /** Starts the steps that are due, and sets the alarm for the next one. */
  #schedule(): void {
    const all = this.#parts.view.records.gitFollow;
    clearTimeout(this.#alarm);
    for (const project of this.#times.keys()) if (!all.has(project)) this.#times.delete(project);
    if (!this.#isLeading) return;

    const next = [...all.keys()].flatMap((project) => this.#nextStep(project) ?? []);
    for (const { project, record, kind, at } of next.sort((a, b) => a.at - b.at)) {
      const waitMs = at - performance.now();
      if (waitMs > 0) {
        this.#alarm = setTimeout(() => this.#schedule(), Math.ceil(waitMs)).unref();
        return;
      }
      const running = [...this.#steps.values()].filter((step) => step.kind === kind);
      if (running.length < STEPS_MAX[kind]) this.#start(project, record, kind);
    }
  }

  #nextStep(project: string) {
    const record = this.#recordOf(project);
    if (record === undefined || record.paused || this.#steps.has(project)) return undefined;
    const { pollAt = 0, retryAt = 0 } = this.#times.get(project) ?? {};
    const state = stateOf(record);
    if (state !== "deploying") {
      const at = state === "pending" ? retryAt : Math.max(pollAt, retryAt);
      return { project, record, kind: "poll" as const, at };
    }
    // The cluster continues the deployment of an interrupted run. Its end decides about the next one.
    const isContinuing = deploymentsSince(this.#parts.view, project, 0).some(
      (one) => (one.author === AUTHOR || one.undoes) && isActiveDeployment(one),
    );
    return isContinuing ? undefined : { project, record, kind: "deploy" as const, at: retryAt };
  }

  #start(project: string, record: FollowRecord, kind: Step["kind"]): void {
    const abort = new AbortController();
    const turn = { project, record, leadership: this.#leadership!, signal: abort.signal };
    const task = backgroundTask(this.#log, `follow the repository of project ${project}`);
    const nextPollAt = performance.now() + record.intervalMs;
    const pollAt = kind === "poll" ? nextPollAt : (this.#times.get(project)?.pollAt ?? 0);

    const work = async (): Promise<void> => {
      let retryAt = 0;
      try {
        await new Follower(this.#parts, turn)[kind]();
        task.succeeded();
      } catch (error) {
        if (!abort.signal.aborted) {
          task.failed(error);
          retryAt = performance.now() + RETRY_MS;
        }
      }
      this.#times.set(project, { pollAt, retryAt });
      this.#steps.delete(project);
      this.#schedule();
    };
    this.#steps.set(project, { kind, record, abort, ended: work() });
  }
}
