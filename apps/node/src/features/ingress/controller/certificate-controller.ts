import { messageOf, sleep } from "@flotilla/internal";
import type { IngressRule } from "@flotilla/units";
import type { Logger } from "pino";
import { backgroundTask } from "../../../background-task.js";
import type { Controller } from "../../../engine/engine.js";
import { isTrial } from "../../../state/membership/trial.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { currentKeyId, retiredKeyIds } from "../../secrets/index.js";
import { problemOf } from "../certificates/acme/task.js";
import type { CertificateStore, HostState } from "../certificates/certificate-store.js";
import type { Issuer, Made } from "../certificates/issuer.js";
import {
  type Failure,
  type Issued,
  nextAction,
  nextFailure,
  nextRenewal,
  type Order,
  renewalTime,
  type Source,
  type Wanted,
} from "../certificates/next-action.js";
import { dnsFor, wantedBy } from "../certificates/wanted.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { rulesByHost } from "../route-table.js";

/** The parts of the daemon that {@link CertificateController} uses. */
export interface CertificateControllerOptions {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  readonly certificates: CertificateStore;
  readonly issuer: Issuer;
  readonly log: Logger;
}

interface Job {
  readonly isOrder: boolean;
  /** The inputs that the job works with. It is aborted if they change. */
  readonly attempt: string | undefined;
  readonly leadership: number;
  readonly abort: AbortController;
}

/** The limit applies to ACME orders and to the other jobs separately, so orders delay nothing else. */
const JOBS_MAX = 4;
/** The pause after a job that could not store its result, and between passes while jobs run. */
const PAUSE_MS = 1_000;
const ERROR_LENGTH_MAX = 400;

/** Obtains, renews and deletes certificates. Its jobs run in the background, one per host. */
export class CertificateController implements Controller {
  readonly #options: CertificateControllerOptions;
  readonly #jobs = new Map<string, Job>();

  constructor(options: CertificateControllerOptions) {
    this.#options = options;
    const { view } = options;
    view.onChange(() => {
      for (const job of this.#jobs.values()) {
        if (job.leadership !== view.engine?.createRevision) job.abort.abort();
      }
    });
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, routes, certificates } = this.#options;
    const rules = rulesByHost(routes.table().routes);
    const clusterKeyIds = [currentKeyId(view) ?? [], retiredKeyIds(view)].flat();
    const context = { now: Date.now(), clusterKeyIds };
    let wakeAt = Infinity;
    for (const host of new Set([...rules.keys(), ...view.records.ingressCertificate.keys()])) {
      const rule = rules.get(host);
      const wanted = rule && wantedBy(view, rule);
      const known = view.records.ingressCertificate.get(host);
      const job = this.#jobs.get(host);
      if (job?.isOrder && job.attempt !== wanted?.attempt) job.abort.abort();
      if (job !== undefined || (wanted ?? known) === undefined) continue;
      if (view.isUnreadable("ingressCertificate", host)) continue;
      const state = { host, known, leadership };
      const action = nextAction(wanted, known?.value ?? {}, context);
      if (action.type === "wait") wakeAt = Math.min(wakeAt, action.until);
      else if (action.type === "delete" || rule === undefined || wanted === undefined) {
        if (view.canReadAll()) this.#start(state, undefined, () => certificates.delete(state));
      } else if (action.type === "fall-back") {
        this.#start(state, undefined, () => this.#fallBack(state, rule));
      } else if (wanted.source === "acme" && isTrial(view)) {
        // An order would count against the limits of the original cluster.
      } else if (action.type === "check-renewal") {
        this.#start(state, wanted, (signal) => this.#checkRenewal(state, action.issued, signal));
      } else {
        const order = action.type === "complete" ? action.order : undefined;
        this.#start(state, wanted, (signal) => this.#obtain(state, rule, wanted, order, signal));
      }
    }
    if (this.#jobs.size > 0) return PAUSE_MS / 4;
    return wakeAt === Infinity ? undefined : Math.max(0, wakeAt - context.now);
  }

  /** Aborts all jobs. */
  close(): void {
    for (const { abort } of this.#jobs.values()) abort.abort();
  }

  #start(
    { host, leadership }: HostState,
    wanted: Wanted | undefined,
    work: (signal: AbortSignal) => Promise<void>,
  ): void {
    const isOrder = wanted?.source === "acme";
    const running = [...this.#jobs.values()].filter((job) => job.isOrder === isOrder);
    if (running.length >= JOBS_MAX) return;
    const abort = new AbortController();
    this.#jobs.set(host, { isOrder, attempt: wanted?.attempt, leadership, abort });
    const task = backgroundTask(this.#options.log, `update the certificate of ${host}`);
    void work(abort.signal)
      .then(task.succeeded, async (error: unknown) => {
        if (abort.signal.aborted) return;
        task.failed(error);
        await sleep(PAUSE_MS, abort.signal);
      })
      .finally(() => this.#jobs.delete(host));
  }

  /** For ACME, one job stores an order and the next completes it, so that any leader can resume it. */
  async #obtain(
    state: HostState,
    rule: IngressRule,
    { source, attempt }: Wanted,
    order: Order | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { view, certificates, issuer, log } = this.#options;
    const { host, known } = state;
    const dns = dnsFor(view, host);
    const failed = (reason: string, retryAfterMs = 0): Failure => {
      const error = `${FAILED[source]}: ${reason}`.slice(0, ERROR_LENGTH_MAX);
      log.warn({ host, reason: error }, "cannot obtain a certificate");
      const facts = { attempt, error, retryAfterMs };
      return nextFailure(known?.value.failure, facts, Date.now(), Math.random());
    };
    try {
      let made: Made;
      if (source !== "acme") made = await issuer.obtain(source, rule);
      else if (dns !== undefined) made = await issuer.obtainByDns(host, dns, signal);
      else if (order !== undefined) made = await issuer.complete(host, order, signal);
      else {
        const created = await issuer.order(host, known?.value.issued, signal);
        return await certificates.putOrder(state, created);
      }
      // Without a backoff, a wrong clock would cause one order after another.
      const isDue = source === "acme" && renewalTime(made) <= Date.now();
      const failure = isDue
        ? failed("the new certificate is already due; check the clock")
        : undefined;
      await certificates.putCertificate(state, made, failure);
      log.info({ host, source }, "obtained a certificate");
    } catch (cause) {
      signal.throwIfAborted();
      const { retryAfterMs, isFinal = false } = problemOf(cause);
      await certificates.putFailure(state, failed(messageOf(cause), retryAfterMs), isFinal);
    }
  }

  async #checkRenewal(state: HostState, issued: Issued, signal: AbortSignal): Promise<void> {
    const { certificates, issuer, log } = this.#options;
    const advice = await issuer.advice(issued, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      log.warn({ host: state.host, reason: messageOf(error) }, "cannot get renewal information");
      return { retryAfterMs: problemOf(error).retryAfterMs };
    });
    const renewal = nextRenewal(issued.renewal, advice ?? {}, Date.now(), Math.random());
    await certificates.putIssued(state, { ...issued, renewal });
  }

  async #fallBack(state: HostState, rule: IngressRule): Promise<void> {
    const { certificates, issuer } = this.#options;
    const made = await issuer.obtain("internal", rule);
    await certificates.putCertificate(state, made, state.known?.value.failure);
  }
}

const FAILED: Readonly<Record<Source, string>> = {
  acme: "the ACME order failed",
  internal: "the ingress CA cannot issue a certificate",
  secret: "the supplied certificate cannot be used",
};
