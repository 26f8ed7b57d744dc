import type { AutoscalePolicy, AutoscaleStatus, ScalePlan } from "@flotilla/client";
import { acceptOptions, unaccepted } from "@flotilla/client/internal";
import { decideService, type ScalerState } from "@flotilla/cloud/service-scaling";
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { NodeError } from "../../../errors.js";
import { isActive } from "../../../state/rollouts/rollout-history.js";
import { countOf, type NumberedInstance, numberedInstances, planCount } from "../instances.js";
import { checkPolicy, type Policies } from "../policy.js";
import type { Scaler } from "../scaler.js";
import { secondWriters } from "../second-writers.js";
import { withSidekicks } from "../sidekicks.js";
import { lostUploadWrites, worthOf } from "../written-uploads.js";
import { Sampler, type SamplerOptions } from "./sampler.js";

/** The parts of the daemon that {@link ServiceLoop} uses. */
export interface ServiceLoopOptions extends SamplerOptions {
  readonly policies: Policies;
  readonly scaler: Pick<Scaler, "apply">;
  readonly log: Logger;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/** An obstacle is recorded once it has lasted for this many evaluations. */
const OBSTACLE_EVALUATIONS = 2;
/** An obstacle that comes and goes is recorded again after this time, in milliseconds. */
const REPEAT_MS = 600_000;
const NORMAL: readonly string[] = ["steady", "stabilising", "scale"];

/** Autoscales one template during one leadership. Its windows exist only in memory. */
export class ServiceLoop {
  status: AutoscaleStatus | undefined;
  readonly #template: string;
  readonly #leadership: number;
  readonly #options: ServiceLoopOptions;
  readonly #sampler: Sampler;
  #state: ScalerState | undefined;
  #policy = "";
  /** Consecutive evaluations with the kind of `status`. */
  #repeats = 0;

  constructor(template: string, leadership: number, options: ServiceLoopOptions) {
    this.#template = template;
    this.#leadership = leadership;
    this.#options = options;
    this.#sampler = new Sampler(options);
  }

  /** Samples the instances, decides, and writes a change or a new obstacle. */
  async evaluate(): Promise<void> {
    const { view } = this.#options;
    let status: AutoscaleStatus;
    try {
      await this.#sampler.collect(numberedInstances(this.#template, view).map(({ name }) => name));
      status = await this.#decide();
    } catch (error) {
      // Keeps the windows, so that the next evaluation tries again and the error is recorded.
      const hint = NodeError.is(error) && error.hint ? `; ${error.hint}` : "";
      status = { kind: "error", reason: `${messageOf(error)}${hint}` };
    }
    this.#repeats = status.kind === this.status?.kind ? this.#repeats + 1 : 1;
    this.status = status;
    await this.#recordObstacle(status);
  }

  /** Reads the view and starts the write in one turn, so that its conditions match the decision. */
  async #decide(): Promise<AutoscaleStatus> {
    const { view, policies, scaler, log, now } = this.#options;
    const template = this.#template;
    const [policy, unit] = [policies.of(template)?.policy, policies.unitOf(template)];
    if (policy === undefined || unit === undefined || !view.connected) {
      this.#state = undefined;
      return { kind: "stabilising", reason: "waiting for the cluster state" };
    }
    const all = numberedInstances(template, view);
    checkPolicy(template, policy, unit, all);
    const instances = all.flatMap(({ name, isLaunched }) =>
      isLaunched ? this.#sampler.observe(name, policy) : [],
    );
    const from = instances.length;
    const observation = { nowMs: now(), instances, paused: this.#pause(all) };
    const previous = this.#previous(policy, from);
    const { kind, count, reason, usage, state } = decideService(policy, observation, previous);
    if (kind === "scale") {
      const own = planCount(template, all, count, (name) => worthOf(name, view));
      const plan = withSidekicks(template, own, view);
      this.#refuseSecondWriters(plan, policy);
      const [loss] = lostUploadWrites(plan, view);
      if (loss) {
        const hint = `${loss.hint}; to accept it, run flotilla scale ${template} ${count} ${acceptOptions([loss])}`;
        throw new NodeError("not-accepted", loss.message, { hint });
      }
      const decision = { kind, from, to: count, reason };
      if (!(await scaler.apply({ template, plan, decision, leadership: this.#leadership }))) {
        this.#state = undefined;
        return { kind: "stabilising", reason: "another change came first", ...usage };
      }
      log.info({ template, ...decision }, "autoscaled");
    }
    this.#state = state;
    return { kind, reason, ...usage };
  }

  /** Throws NodeError unless the file asks for several instances, or the user has accepted their consequences. */
  #refuseSecondWriters(plan: ScalePlan, { max }: AutoscalePolicy): void {
    const { view, policies } = this.#options;
    const template = this.#template;
    if ((policies.declared(template)?.max ?? 1) > 1) return;

    // A deployment may have added the volume after the policy was set.
    const { accepted } = view.records.autoscaler.get(template)?.value ?? {};
    const missing = unaccepted(secondWriters(plan, view), accepted);
    if (missing.length === 0) return;
    throw new NodeError("not-accepted", missing.map(({ message }) => message).join("; "), {
      hint: `to allow that, run flotilla autoscale ${template} --max ${max} ${acceptOptions(missing)}`,
    });
  }

  /** A new policy or leader starts with empty windows, but honours a recent manual reduction. */
  #previous(policy: AutoscalePolicy, count: number): ScalerState {
    const { view, now } = this.#options;
    const text = JSON.stringify(policy);
    if (this.#state !== undefined && text === this.#policy) return this.#state;
    this.#policy = text;
    const { decisions = [] } = view.records.autoscaler.get(this.#template)?.value ?? {};
    const last = decisions.find(({ kind, from, to }) => kind === "policy" || from !== to);
    const fresh = { count, sinceMs: now(), history: [] };
    if (last?.kind !== "manual" || last.to !== count || last.to > last.from) return fresh;
    // Another machine's clock wrote `at`, so the wait is limited to one window.
    const leftMs = policy.downWindowMs - Math.max(0, Date.now() - last.at);
    return { ...fresh, noGrowthUntilMs: now() + leftMs };
  }

  #pause(instances: readonly NumberedInstance[]): string | undefined {
    const { view } = this.#options;
    for (const name of [this.#template, ...instances.map((one) => one.name)]) {
      const rollout = view.rollouts.get(name)?.value;
      if (rollout && isActive(rollout)) return `the rollout of ${name} is ${rollout.phase}`;
    }
    const stopped = instances.find(({ isLaunched }) => !isLaunched);
    return stopped && `${stopped.name} is stopped; start or destroy it`;
  }

  /** Records each obstacle once, however long it lasts. */
  async #recordObstacle({ kind, reason }: AutoscaleStatus): Promise<void> {
    const { view, policies, scaler } = this.#options;
    const template = this.#template;
    if (NORMAL.includes(kind) || this.#repeats < OBSTACLE_EVALUATIONS) return;
    const last = view.records.autoscaler.get(template)?.value.decisions[0];
    // The reasons of other kinds change with every sample.
    const isSame = last?.kind === kind && (kind !== "paused" || last.reason === reason);
    const isRecorded = isSame && this.#repeats > OBSTACLE_EVALUATIONS;
    const isRecent = isSame && Date.now() - last.at < REPEAT_MS;
    if (isRecorded || isRecent || policies.of(template) === undefined) return;
    const count = countOf(numberedInstances(template, view));
    const decision = { kind, from: count, to: count, reason };
    await scaler.apply({ template, decision, leadership: this.#leadership });
  }
}
