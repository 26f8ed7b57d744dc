import type { ServicePlan } from "@flotilla/client";
import { ClientError, type RolloutInfo } from "@flotilla/client";
import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { concurrently } from "../../../units/concurrently.js";
import { beginRestart } from "../../../units/rolling-restart.js";
import { containerName, destroyUnits, isTimer } from "../deployed.js";
import { statesOf, statusOf } from "../status.js";
import { type ClusterPoller, type Snapshot, withRetries } from "../up/cluster-poller.js";
import { lastLines } from "../up/last-lines.js";
import type { Deployment } from "../up/pods.js";
import { finishRestart } from "./finish-restart.js";
import { Readiness, STABLE_MS } from "./readiness.js";

/** The parts that all services of one `up` share. */
export interface RunnerOptions {
  readonly context: Context;
  readonly poller: ClusterPoller;
  /** The snapshot that the plan was made from. */
  readonly initial: Snapshot;
  readonly machineName: (id: string) => Promise<string>;
  /** Overrides the services' own deadlines. */
  readonly timeoutMs: number | undefined;
  /** The services that must become ready, if not all. Others need only start. */
  readonly awaited?: ReadonlySet<string> | undefined;
}

/** The failure of an update, and the last lines of the container that failed. */
interface Culprit {
  readonly reason: string;
  readonly lines: readonly string[];
}

/** The exit code of timeout(1). */
const TIMED_OUT = 124;
/** The exit code of a unit whose program could not be executed (systemd.exec(5)). */
const EXEC_FAILED = 203;
/** A container that looks exited for this long is asked about. */
const EXITED_MS = 500;

const isActive = ({ phase }: RolloutInfo): boolean => phase === "running" || phase === "reverting";

/** Carries out the plan of one service, and reports its containers' progress. */
export class ServiceRunner {
  readonly #service: Deployment;
  readonly #options: RunnerOptions;
  /** The last status that was printed for each container. */
  #printed = new Map<string, string>();
  /** Containers that were reported as exiting again and again. */
  readonly #looping = new Set<string>();
  /** When each container was first seen as exited. */
  readonly #exitedSince = new Map<string, number>();
  /** The extra replica that the cluster runs during a start-first update. */
  #extra: string | undefined;
  /** Replicas that an update has monitored for at least as long as a new one must stay up. */
  #monitored: readonly string[] = [];

  readonly #abandoned: AbortSignal;

  /** `abandoned` ends the wait for readiness, because a dependency has failed. */
  constructor(service: Deployment, options: RunnerOptions, abandoned: AbortSignal) {
    this.#service = service;
    this.#options = options;
    this.#abandoned = abandoned;
  }

  /** Returns a runner for one service of this pod. Together they print each status once. */
  forMember(member: Deployment): ServiceRunner {
    const runner = new ServiceRunner(member, this.#options, this.#abandoned);
    runner.#printed = this.#printed;
    return runner;
  }

  get #api(): Context["api"] {
    return this.#options.context.api;
  }

  get #deadlineMs(): number {
    return this.#options.timeoutMs ?? this.#service.update.deadlineMs;
  }

  get #needsOnlyStart(): boolean {
    const { awaited } = this.#options;
    const { members = [this.#service] } = this.#service;
    return awaited !== undefined && !members.some(({ service }) => awaited.has(service));
  }

  /** Makes the changes. Resolves when an update is complete, or when new replicas are launched. */
  async launch({ action, add, start, remove }: ServicePlan): Promise<void> {
    const { unit, content, instances, onePerMachine, timer } = this.#service;
    // Only its timer starts a scheduled job.
    const wanted = timer ? "inactive" : "launched";
    await this.#report(this.#options.initial, { silently: true });
    // Surplus replicas keep serving during an update, unless they take up needed machines.
    const early = action !== "update" || onePerMachine;
    await this.#remove(early ? remove : remove.filter(isTimer));
    const running = instances.filter((name) => !add.includes(name) && !start.includes(name));
    if (action === "update") await this.#update();
    else if (action === "restart") await this.#restart(running);
    if (action === "create" || action === "replace") {
      await this.#untilNoRollout();
      const desired = instances.includes(unit) ? "launched" : "inactive";
      await this.#api.put(unit, { content, desired, replace: true });
      // The stored file has the pins, so all replicas get the same image.
      const stored = { content: (await this.#api.unit(unit)).content, replace: true };
      await concurrently(instances, (name) => this.#api.put(name, { ...stored, desired: wanted }));
    } else {
      // The plan may have counted the extra replica of an earlier update, which is gone by now.
      const { units } =
        action === "update" ? await this.#options.poller.current() : this.#options.initial;
      const gone = (this.#service.autoscale ? [] : running).filter(
        (name) => !units.some((one) => one.name === name),
      );
      if (action === "update" && this.#service.update.healthyMs >= STABLE_MS) {
        this.#monitored = running.filter((name) => !gone.includes(name));
      }
      await concurrently([...add, ...start, ...gone], (name) =>
        this.#api.put(name, { desired: wanted }),
      );
    }
    if (timer && action !== "none") {
      await this.#api.put(timer.unit, {
        content: timer.content,
        desired: "launched",
        replace: true,
      });
      await this.#say(`${this.#service.service}: scheduled`);
    }
    if (!early) await this.#remove(remove);
  }

  /** Resolves when every replica is healthy. Rejects with the failed one's last lines. */
  untilReady({ action }: ServicePlan): Promise<void> {
    if (this.#service.timer) return Promise.resolve();
    const untouched = action === "none" ? this.#options.initial : undefined;
    return this.#untilReady(this.#service.instances, untouched);
  }

  async #remove(units: readonly string[]): Promise<void> {
    if (units.length === 0) return;
    await destroyUnits(this.#api, units);
    await this.#untilGone(units);
  }

  async #untilGone(units: readonly string[]): Promise<void> {
    const deadline = performance.now() + this.#deadlineMs;
    while ((await this.#options.poller.next()).states.some(({ name }) => units.includes(name))) {
      if (performance.now() > deadline) throw this.#timedOut(`${units.join(", ")} to stop`);
    }
    for (const name of units.filter((one) => !one.includes("@.") && !isTimer(one))) {
      await this.#say(`${containerName(this.#service.service, name)}: removed`);
    }
  }

  async #restart(units: readonly string[]): Promise<void> {
    const { service, unit, mode } = this.#service;
    if (mode === "job") {
      // Launching a unit that is not launched starts another run.
      for (const name of units) await this.#api.put(name, { desired: "loaded" });
      for (const name of units) await this.#api.put(name, { desired: "launched" });
      return this.#printed.clear();
    }
    const request = { units, deadlineMs: this.#deadlineMs, awaitLast: false };
    const begun = await beginRestart(this.#api, unit, request).catch((error: unknown) => {
      // Replicas that have no machine yet start afresh anyway.
      if (ClientError.is(error) && error.code === "not-launched") return "nothing";
      if (ClientError.is(error) && error.code === "not-found") return "earlier release";
      throw error;
    });
    if (begun === "earlier release") {
      for (const name of units) {
        await this.#api.restart(name);
        await this.#untilReady([name]);
      }
    } else if (begun !== "nothing") await finishRestart(this.#options.context, service, begun);
  }

  async #update(): Promise<void> {
    const { service, unit, content, update, mode } = this.#service;
    const { atOnce, healthyMs, revert, surge } = update;
    await this.#untilNoRollout();
    const deadlineMs = this.#deadlineMs + (mode === "job" ? 0 : healthyMs);
    const request = { content, atOnce, healthyMs, deadlineMs, revert };
    const rollout = await this.#api
      .putRollout(unit, { ...request, ...(surge && { surge }) })
      .catch(async (error: unknown) => {
        // An earlier release refuses the field. Any other bad request fails again without it.
        if (!surge || !ClientError.is(error) || error.code !== "bad-request") throw error;
        const started = await this.#api.putRollout(unit, request);
        this.#options.context.warn(
          `warning: ${service} stops first: start-first needs a newer flotillad`,
        );
        return started;
      });
    await this.#follow(rollout);
  }

  /** An earlier `up` may have been interrupted while its rollout continues. */
  async #untilNoRollout(): Promise<void> {
    const read = (): Promise<RolloutInfo | undefined> =>
      this.#api.rollout(this.#service.unit).catch((error: unknown) => {
        if (!ClientError.is(error) || error.code !== "not-found") throw error;
        return undefined;
      });
    for (let rollout = await read(), first = true; rollout && isActive(rollout); first = false) {
      if (first) await this.#say(`${this.#service.service}: waiting for an earlier update`);
      await this.#report(await this.#options.poller.next());
      rollout = await withRetries(read);
    }
  }

  /** The cluster enforces the rollout's deadlines. */
  async #follow(first: RolloutInfo): Promise<void> {
    const { service, unit } = this.#service;
    let rollout = first;
    let culprit: Culprit | undefined;
    while (isActive(rollout)) {
      const snapshot = await this.#options.poller.next();
      rollout = await withRetries(() => this.#api.rollout(unit));
      this.#extra = rollout.surge ?? this.#extra;
      await this.#report(snapshot);
      if (this.#needsOnlyStart && rollout.phase === "running") {
        const { hash } = (await this.#api.rolloutHistory(unit)).at(-1) ?? {};
        if (snapshot.states.some((state) => state.hash === hash && state.mainPid)) return;
      }
      if (culprit !== undefined || rollout.phase === "running" || rollout.phase === "done")
        continue;
      if (rollout.phase !== "failed") await this.#say(`${service}: rolling back`);
      culprit = await this.#culpritOf(rollout);
    }
    if (this.#extra !== undefined) await this.#untilGone([this.#extra]);
    if (rollout.phase === "done") return;
    const outcome = rollout.phase === "reverted" ? "it was rolled back" : "the update is stopped";
    throw new CliError(`cannot update ${service}: ${culprit?.reason}; ${outcome}`, {
      code: "rollout-failed",
      details: culprit?.lines ?? [],
      hint: `flotilla compose logs ${service} shows more`,
    });
  }

  async #culpritOf({ failure, reason, phase }: RolloutInfo): Promise<Culprit> {
    if (failure?.unit === undefined) return { reason, lines: [] };
    const { unit, container = unit, machine } = failure;
    return {
      reason: reason.replace(unit, containerName(this.#service.service, unit)),
      lines: await lastLines(this.#api, container, { replaced: phase !== "failed", machine }),
    };
  }

  /** A unit that is about to start has the same state. Only its machine knows an exit code. */
  async #hasExited(unit: string): Promise<boolean> {
    const reports = await this.#api.status(unit).catch(() => []);
    return reports.some(({ active, exitCode }) => active === "inactive" && exitCode !== undefined);
  }

  async #untilReady(names: readonly string[], untouched?: Snapshot): Promise<void> {
    if (names.length === 0) return;
    const { service, mode } = this.#service;
    const judges = new Map<string, Readiness>();
    const deadline = performance.now() + this.#deadlineMs;
    const { poller } = this.#options;
    for (let snapshot = untouched ?? (await poller.current()); ; snapshot = await poller.next()) {
      const { units, states } = snapshot;
      await this.#report({ units, states });
      let waiting: string | undefined;
      let leftMs = 0;
      for (const name of names) {
        const unit = units.find((one) => one.name === name);
        if (unit === undefined && this.#service.autoscale) continue;
        if (unit === undefined)
          throw new CliError(`cannot start ${service}: ${name} was destroyed`);
        const own = statesOf(unit, states);
        for (const state of own) {
          const key = unit.global ? `${state?.machine}` : name;
          const isKnown = untouched !== undefined || this.#monitored.includes(name);
          const judge = judges.get(key) ?? new Readiness({ isKnown });
          judges.set(key, judge);
          const hasStarted = state?.mainPid || statusOf(unit, state) === "restarting";
          if (this.#needsOnlyStart && hasStarted) continue;
          const isStale = unit.global && state?.hash !== unit.hash;
          const verdict = judge.judge(unit, isStale ? undefined : state, performance.now());
          if (verdict.type === "failed") throw await this.#failed(name, verdict.reason);
          if (verdict.type === "looping") await this.#noteLoop(name);
          if (verdict.type === "waiting") leftMs = Math.max(leftMs, verdict.leftMs ?? Infinity);
          const isDone =
            verdict.type === "ready" &&
            (mode !== "job" || unit.finished) &&
            (verdict.status !== "exited" || (await this.#hasExited(name)));
          if (!isDone) waiting ??= name;
        }
        if (unit.global && own.length < (await this.#fittingMachines(name))) waiting ??= name;
      }
      if (waiting === undefined) return;
      this.#abandoned.throwIfAborted();
      poller.readIn(leftMs);
      if (performance.now() > deadline) {
        const { awaits } = await this.#api.unit(waiting);
        const lines = awaits ? [awaits] : await lastLines(this.#api, waiting, { replaced: false });
        throw this.#timedOut(containerName(service, waiting), lines);
      }
    }
  }

  /** A program that exits may be waiting for its database. One that cannot be run never recovers. */
  async #noteLoop(unit: string): Promise<void> {
    if (this.#looping.has(unit)) return;
    this.#looping.add(unit);
    const reports = await this.#api.status(unit).catch(() => []);
    if (reports.some(({ exitCode }) => exitCode === EXEC_FAILED)) {
      throw await this.#failed(unit, "cannot run its command");
    }
    const name = containerName(this.#service.service, unit);
    const lines = await lastLines(this.#api, unit, { replaced: false });
    await this.#say(`${name}: keeps exiting; the time limit is ${this.#deadlineMs / 1_000} s`);
    for (const line of lines) await this.#say(`  ${line}`);
  }

  async #failed(unit: string, reason: string): Promise<CliError> {
    const { service } = this.#service;
    return new CliError(`cannot start ${service}: ${containerName(service, unit)} ${reason}`, {
      code: "service-failed",
      details: await lastLines(this.#api, unit, { replaced: false }),
      hint: reason.startsWith("has no machine")
        ? `it starts as soon as a machine can run it; flotilla explain ${unit} shows more`
        : `flotilla compose logs ${service} shows more; fix it and run up again`,
    });
  }

  async #fittingMachines(unit: string): Promise<number> {
    const { machines } = await withRetries(() => this.#api.explain(unit));
    const count = machines.filter(({ fits }) => fits).length;
    if (count > 0) return count;
    throw new CliError(`cannot start ${this.#service.service}: no machine fits`, {
      hint: `flotilla explain ${unit} gives the reasons`,
    });
  }

  #timedOut(what: string, details: readonly string[] = []): CliError {
    return new CliError(`timed out after ${this.#deadlineMs / 1_000} s waiting for ${what}`, {
      code: "timeout",
      details,
      hint: "the cluster keeps trying; see flotilla compose ps, or raise --wait-timeout",
      exitCode: TIMED_OUT,
    });
  }

  /** Prints each container whose status or machine has changed. */
  async #report({ units, states }: Snapshot, { silently = false } = {}): Promise<void> {
    const { members = [this.#service] } = this.#service;
    for (const unit of units.filter(
      ({ name }) => name === this.#extra || members.some((one) => one.instances.includes(name)),
    )) {
      const service = unit.compose?.service ?? this.#service.service;
      for (const state of statesOf(unit, states)) {
        const status = statusOf(unit, state);
        const key = `${unit.name} ${unit.global ? state?.machine : ""}`;
        const detail = status === "unplaced" ? unit.unplaced : state?.progress;
        // A pull gets one line for each quarter, not for each percent.
        const step = detail?.replace(/\d+(?=%$)/, (percent) =>
          String(Math.min(3, Math.floor(Number(percent) / 25))),
        );
        const seen = `${status} ${state?.machine} ${state?.hash} ${step}`;
        if (status === "pending" || this.#printed.get(key) === seen) continue;
        if (status === "exited" && !silently) {
          // Many replicas that are about to start must not cost a request each.
          const sinceMs = this.#exitedSince.get(key) ?? performance.now();
          this.#exitedSince.set(key, sinceMs);
          if (performance.now() - sinceMs < EXITED_MS) continue;
          if (!(await this.#hasExited(unit.name))) continue;
        }
        this.#printed.set(key, seen);
        if (silently) continue;
        const where = state ? ` on ${await this.#options.machineName(state.machine)}` : "";
        const name = containerName(service, unit.name);
        await this.#say(`${name}: ${status}${where}${detail ? `: ${detail}` : ""}`);
      }
    }
  }

  #say(line: string): Promise<void> {
    return this.#options.context.output.say(`  ${printable(line)}\n`);
  }
}
