import { randomBytes } from "node:crypto";
import { type Provider, ProviderError } from "@flotilla/cloud/providers";
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { limited } from "../../../limited.js";
import { createJoinToken } from "../../../pki/join-token.js";
import { knownMembers, managerAddresses } from "../../../state/membership/member-view.js";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import { type Forecast, forecastOf } from "../forecast.js";
import { forecastInput } from "../forecast-input.js";
import { type ObservedMachine, observeMachines } from "../observe.js";
import { PROVIDER_CALL_MS } from "../providers.js";
import {
  configurationOf,
  type Pool,
  type PoolMachine,
  type PoolStatus,
  unreadableForPools,
} from "../record-helpers.js";
import { userDataOf } from "../user-data.js";
import { nextStep } from "./next-step.js";
import {
  type Failure,
  type Listing,
  nextProblem,
  type PoolState,
  type Step,
} from "./pool-state.js";
import { PoolWriter, type PoolWriterOptions } from "./pool-writer.js";
import { nextTimers, type Timers } from "./timers.js";

/** The parts of the daemon that a {@link PoolReconciler} uses. */
export interface ReconcilerOptions extends PoolWriterOptions {
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly log: Logger;
  readonly openProvider: (pool: Pool) => Promise<Provider>;
  /** The fingerprint of the cluster's CA, for join tokens. */
  readonly fingerprint: () => string;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly signal: AbortSignal;
}

const STEPS_PER_PASS_MAX = 50;
/** A leader that stalls longer after recording a request does not send it: it may be abandoned. */
const SEND_WITHIN_MS = 30_000;
/** Attempts to record the outcome of a call, if other writes overtake it. */
const WRITE_ATTEMPTS = 5;

/** Carries out the steps of one pool, one at a time, during one term of leadership. */
export class PoolReconciler {
  readonly #options: ReconcilerOptions;
  readonly #name: string;
  readonly #leadership: number;
  readonly #writer: PoolWriter;
  #timers: Timers = new Map();
  #listing: Listing | undefined;
  #provider: { readonly configuration: string; readonly provider: Provider } | undefined;
  #observed: { key: string; machines: ObservedMachine[]; forecast: Forecast } | undefined;

  constructor(options: ReconcilerOptions, name: string, leadership: number) {
    this.#options = options;
    this.#name = name;
    this.#leadership = leadership;
    this.#writer = new PoolWriter(options, name, leadership);
  }

  /** Takes steps until none is due. Rejects only if the store fails. Do not call it concurrently. */
  async pass(): Promise<void> {
    let hasListed = false;
    for (let count = 0; count < STEPS_PER_PASS_MAX; count++) {
      const state = this.#observe();
      if (state === undefined) return;
      this.#timers = nextTimers(this.#timers, state);
      // A slow provider's listing must not be due again before anything was done with it.
      const step = nextStep(state, this.#timers, hasListed);
      if (step === undefined) return;
      hasListed ||= step.type === "list";
      await this.#carryOut(step, state);
    }
  }

  #observe(): PoolState | undefined {
    const { view, models, planner, signal, now } = this.#options;
    const name = this.#name;
    const pool = view.records.pool.get(name)?.value;
    const isLeading = view.connected && view.engine?.createRevision === this.#leadership;
    if (!pool || !isLeading || signal.aborted || unreadableForPools(view)) return undefined;
    // The restart grace ends without a change of the view.
    const key = `${view.revision} ${planner.current().plan().waiting.length}`;
    if (this.#observed?.key !== key) {
      const forecast = forecastOf(forecastInput(name, view, planner));
      this.#observed = { key, machines: observeMachines(name, view, models), forecast };
    }
    const { machines, forecast } = this.#observed;
    const configuration = configurationOf(pool, view);
    const status = this.#status();
    return { now: now(), pool, status, configuration, machines, listing: this.#listing, forecast };
  }

  async #carryOut(step: Step, state: PoolState): Promise<void> {
    const writer = this.#writer;
    switch (step.type) {
      case "list":
        return await this.#list(state);
      case "create":
        return await this.#create(step.reason, state);
      case "delete":
        return await this.#delete(step, state);
      case "transition":
        if (await writer.transition(step, state.now)) {
          this.#log(step.machine.name, step.to, step.reason);
        }
        return;
      case "forget":
        return void (await writer.forget(step.machine, state.now));
      case "status":
        return void (await writer.setStatus(step.status));
      case "remove-pool":
        return void (await writer.removePool(state.pool));
    }
  }

  async #list(state: PoolState): Promise<void> {
    const owner = { cluster: state.pool.clusterTag, pool: this.#name };
    const result = await this.#call(state, (provider, signal) => provider.list(owner, { signal }));
    if ("failure" in result) {
      this.#listing = undefined;
      return await this.#record(() => this.#writer.setStatus(this.#failed(result.failure, state)));
    }
    this.#listing = { at: state.now, servers: result.value };
    const { callProblem, ...status } = this.#status();
    if (callProblem !== undefined) await this.#record(() => this.#writer.setStatus(status));
  }

  async #create(reason: string, state: PoolState): Promise<void> {
    const { view, fingerprint, now } = this.#options;
    const { pool } = state;
    const request = randomBytes(5).toString("hex");
    const name = `${this.#name}-${request}`;
    const token = createJoinToken({
      fingerprint: fingerprint(),
      apis: managerAddresses(knownMembers(view)).map(({ api }) => api),
      role: "worker",
      now: state.now,
      ttlMs: pool.joinTimeoutMs,
    });
    const userData = userDataOf(this.#name, pool, token.text);
    const record: PoolMachine = {
      pool: this.#name,
      request,
      generation: pool.generation,
      token: token.id,
      requestedAt: state.now,
      state: "creating",
      reason,
      since: state.now,
    };
    if (!(await this.#writer.request(name, record, { ...token.record, poolMachine: name }))) return;
    this.#log(name, "creating", reason);
    if (now() - state.now > SEND_WITHIN_MS) return;
    const tags = { cluster: pool.clusterTag, pool: this.#name, request };
    const result = await this.#call(state, (provider, signal) =>
      provider.create({ name, tags, userData }, { signal }),
    );
    if ("value" in result) {
      // The next step finds it there, as the next leader would.
      const { at, servers } = this.#listing ?? { at: state.now, servers: [] };
      this.#listing = { at, servers: [...servers, { ...result.value, name }] };
      return;
    }
    const { failure } = result;
    await this.#record(() => {
      const status = this.#failed(failure, state, "createProblem");
      const mayExist = failure.code === "unavailable";
      return mayExist
        ? this.#writer.setStatus(status)
        : this.#writer.refuse(name, token.id, status);
    });
  }

  async #delete({ machine, server }: Step & { type: "delete" }, state: PoolState): Promise<void> {
    const result = await this.#call(state, (provider, signal) =>
      provider.delete(server, { signal }),
    );
    const failure = "failure" in result ? result.failure : undefined;
    // One server that cannot be deleted, such as a locked one, must not delay the others.
    const deletion = { at: state.now, ...(failure && { error: failure.message }) };
    await this.#record(() => this.#writer.update(machine.name, { deletion }));
    if (failure?.code !== "rate-limit") return;
    await this.#record(() => this.#writer.setStatus(this.#failed(failure, state)));
  }

  async #call<T>(
    { pool, configuration }: PoolState,
    call: (provider: Provider, signal: AbortSignal) => Promise<T>,
  ): Promise<{ readonly value: T } | { readonly failure: Failure }> {
    const { openProvider, signal, log } = this.#options;
    try {
      if (this.#provider?.configuration !== configuration) {
        this.#provider = { configuration, provider: await openProvider(pool) };
      }
      return { value: await call(this.#provider.provider, limited(signal, PROVIDER_CALL_MS)) };
    } catch (error) {
      signal.throwIfAborted();
      const message = messageOf(error);
      log.warn({ pool: this.#name, reason: message }, "a call of the provider failed");
      return { failure: ProviderError.is(error) ? error : { code: "unavailable", message } };
    }
  }

  /** Returns the status after a failure. A rate limit delays all calls. */
  #failed(
    failure: Failure,
    { configuration }: PoolState,
    kind: "callProblem" | "createProblem" = "callProblem",
  ): PoolStatus {
    const status = this.#status();
    const at = { now: this.#options.now(), configuration };
    return {
      ...status,
      [kind]: nextProblem(status[kind], failure, at),
      ...(failure.code === "rate-limit" && {
        callProblem: nextProblem(status.callProblem, failure, at),
      }),
    };
  }

  async #record(write: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < WRITE_ATTEMPTS; attempt++) if (await write()) return;
    throw new Error(`cannot update the pool ${this.#name}: its records or the leader changed`);
  }

  #status(): PoolStatus {
    return this.#options.view.records.poolStatus.get(this.#name)?.value ?? {};
  }

  #log(machineName: string, state: string, reason: string): void {
    this.#options.log.info({ pool: this.#name, machineName, state, reason }, "pool decision");
  }
}
