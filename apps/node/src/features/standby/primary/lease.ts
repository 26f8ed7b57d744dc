import { messageOf } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { backgroundTask } from "../../../background-task.js";
import { withLimit } from "../../../limited.js";
import { RetryDelay } from "../../../retry-delay.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, isThere, putOp } from "../../../state/writes/registry.js";
import { LeaseTtl, type TtlBounds } from "../../../store/lease-ttl.js";
import type { ResizableLease } from "../../../store/resizable-lease.js";
import type { ResizableLeases } from "../../../store/resizable-leases.js";
import type { StandbyContext } from "../context.js";
import { leaseNames, type Progress } from "../records.js";
import { currentProgress, mayWrite, writeDeadline } from "../rules.js";
import { standbyVolumes, stateOf, steadyNow } from "../state.js";

/** The settings of a {@link VolumeLease}. */
export interface VolumeLeaseOptions extends TtlBounds {
  readonly leases: ResizableLeases;
  readonly canFence: () => boolean;
  /** Called after the deadlines have changed. It must pass them to the helper. */
  readonly onRenewed: () => void;
}

/** The helper gets this long to kill the units before another machine may start them. */
const MARGIN_MS = 1_000;
const RENEW_MS = 2_500;
const RETRY_MS = 250;
const RETRY_MS_MAX = 1_000;
/** The time limit of a renewal. It grows with the delay, so that a slow one is not abandoned forever. */
const ATTEMPT_MS = 3_000;
const ATTEMPT_MS_MAX = 20_000;

/**
 * This machine's right to write to its standby volumes. Each renewal stores a report first, and only
 * then extends the units' deadlines. So the store always has a bound of what a failover can lose.
 */
export class VolumeLease implements AsyncDisposable {
  readonly #context: StandbyContext;
  readonly #options: VolumeLeaseOptions;
  readonly #abort = new AbortController();
  /** By volume. `writesUntil` is the latest deadline that the helper may have. */
  readonly #progress = new Map<string, Progress>();
  /** By volume, what this process has reported and given to its units. */
  #granted = new Map<string, Progress>();
  readonly #ttl: LeaseTtl;
  #lease: ResizableLease | undefined;
  /** The TTL of the newest lease that the store has granted, which may have expired. */
  #ttlSeconds: number;
  #resizing: Promise<void> | undefined;
  /** How long after its due time the last renewal ended, in milliseconds. */
  #delayMs = 0;
  #isDue = false;
  #wake = (): void => undefined;
  #running: Promise<void> | undefined;

  constructor(context: StandbyContext, options: VolumeLeaseOptions) {
    this.#context = context;
    this.#options = options;
    this.#ttl = new LeaseTtl(options, options.leases.calm, steadyNow);
    this.#ttlSeconds = options.minSeconds;
  }

  start(): void {
    const { view } = this.#context;
    let version = view.versionOf("volume", "volumeMove");
    view.onChange(() => {
      const seen = version;
      version = view.versionOf("volume", "volumeMove");
      if (seen !== version) this.#renewNow();
    });
    this.#running = this.#run();
  }

  /** Returns the time, by {@link steadyNow}, until which units may write to a volume. */
  deadlineOf(name: string): number | undefined {
    const { view, machineId } = this.#context;
    const state = stateOf(view, name);
    if (state === undefined || !mayWrite(state, machineId)) return undefined;
    return currentProgress(state.home, this.#granted.get(name))?.writesUntil;
  }

  /** Returns the newest progress of a volume, which the store may not have yet. */
  progressOf(name: string): Progress | undefined {
    const home = this.#context.view.records.volume.get(name)?.value;
    return home && currentProgress(home, this.#progress.get(name));
  }

  /** Changes the progress of a volume, unless its epoch has ended, and reports it. */
  update(name: string, epoch: number, change: (progress: Progress) => Progress): void {
    const progress = this.progressOf(name);
    if (progress?.epoch !== epoch) return;
    this.#progress.set(name, change(progress));
    this.#renewNow();
  }

  /** Extends the lease for the time in which the next flotillad must take over. */
  async handOver(seconds: number): Promise<void> {
    const { store, keys, machineId, log } = this.#context;
    await this[Symbol.asyncDispose]();
    if (this.#lease === undefined) return;
    try {
      const signal = AbortSignal.timeout(ATTEMPT_MS);
      const sent = steadyNow();
      const { id } = await store.leaseGrant(seconds, { signal });
      const key = keys.of("volumeLease", leaseNames(machineId)[1]);
      const write = putOp(key, encodeRecord("volumeLease", {}), id);
      await this.#report(() => sent + seconds * 1_000 - MARGIN_MS, [write], signal);
    } catch (error) {
      log.warn({ reason: messageOf(error) }, "cannot extend the volume lease for the handover");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    this.#wake();
    await this.#running;
    await this.#resizing;
  }

  #renewNow(): void {
    this.#isDue = true;
    this.#wake();
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    const retry = new RetryDelay({ first: RETRY_MS, max: RETRY_MS_MAX });
    const task = backgroundTask(this.#context.log, "renew the volume lease");
    let hasFailed = false;
    let dueAt = Infinity;
    while (!signal.aborted) {
      this.#isDue = false;
      dueAt = Math.min(dueAt, steadyNow());
      const ttlSeconds = this.#lease?.ttlSeconds ?? this.#ttlSeconds;
      let pauseMs: number;
      try {
        const lateMs = Math.max(this.#delayMs, steadyNow() - dueAt);
        const attemptMs = Math.min(ATTEMPT_MS + 2 * lateMs, ATTEMPT_MS_MAX);
        await withLimit(signal, attemptMs, (attempt) => this.#renew(attempt));
        if (this.#lease !== undefined) this.#delayMs = steadyNow() - dueAt;
        this.#adapt(steadyNow() - dueAt, ttlSeconds, signal);

        const left = [...this.#granted.values()].map((one) => one.writesUntil - steadyNow());
        pauseMs = Math.max(RETRY_MS, Math.min(RENEW_MS, ...left.map((ms) => ms / 4)));
        dueAt = this.#progress.size === 0 ? Infinity : steadyNow() + pauseMs;
        task.succeeded();
        hasFailed = false;
        retry.reset();
      } catch (error) {
        if (signal.aborted) return;
        task.failed(error);
        hasFailed = true;
        pauseMs = retry.next();
        this.#isDue = false;
        if ((error as { code?: unknown }).code === "lease-not-found") this.#dropLease();
        // If the TTL is too short for the store's delays, no renewal succeeds before it has grown.
        this.#adapt(steadyNow() - dueAt, ttlSeconds, signal);
      }
      if (this.#isDue || signal.aborted) continue;
      await new Promise<void>((resolve) => {
        const isIdle = this.#progress.size === 0 && !hasFailed;
        const timer = isIdle ? undefined : setTimeout(resolve, pauseMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }

  /** Fits the lease's TTL to the delay of a renewal. The next renewal does not wait for that. */
  #adapt(delayMs: number, renewedSeconds: number, signal: AbortSignal): void {
    const lease = this.#lease;
    this.#ttl.noteDelay(delayMs, renewedSeconds);
    if (lease === undefined) return;

    this.#ttlSeconds = lease.writeTtlSeconds;
    const ttlSeconds = this.#ttl.choose(this.#ttlSeconds);
    if (this.#resizing !== undefined || lease.isSettledAt(ttlSeconds)) return;
    const limitMs = Math.max(ATTEMPT_MS_MAX, ttlSeconds * 1_000);
    this.#resizing = withLimit(signal, limitMs, (attempt) => lease.resize(ttlSeconds, attempt))
      .catch((error: unknown) =>
        this.#context.log.debug(
          { reason: messageOf(error) },
          "cannot change the volume lease's TTL; retrying",
        ),
      )
      .finally(() => {
        this.#resizing = undefined;
      });
  }

  #dropLease(): void {
    this.#lease?.abandon();
    this.#lease = undefined;
  }

  async #acquire(signal: AbortSignal): Promise<ResizableLease> {
    const { store, keys, view, machineId } = this.#context;
    const [running, handover] = leaseNames(machineId);
    const { volumeLease, standbyReport } = view.records;

    // After a crash, the helper may have deadlines from a longer lease, whose key this one takes.
    const report = standbyReport.get(machineId)?.value;
    if (report !== undefined && volumeLease.has(running) && !volumeLease.has(handover)) {
      for (const { progress } of report.volumes) {
        this.#ttl.require((progress.writesUntil + MARGIN_MS - report.at) / 1_000);
      }
    }

    const lease = await this.#options.leases.grant(this.#ttl.choose(this.#ttlSeconds), signal);
    this.#ttlSeconds = lease.ttlSeconds;
    try {
      const value = encodeRecord("volumeLease", {});
      const put = await store.put(keys.of("volumeLease", running), value, {
        lease: lease.id,
        signal,
      });
      // The view then shows every failover that began while this machine had no lease.
      await view.reaches(put.revision, signal);
      return lease;
    } catch (error) {
      lease.abandon();
      throw error;
    }
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { keys, view, machineId } = this.#context;
    if (!view.listed) return;
    if (standbyVolumes(view, machineId).length === 0) {
      this.#dropLease();
      this.#granted.clear();
      this.#progress.clear();
      return this.#options.onRenewed();
    }

    if (this.#lease === undefined) this.#lease = await this.#acquire(signal);
    else await this.#lease.renew({ signal });

    const [, handover] = leaseNames(machineId);
    const leaseEnd = steadyNow() + Math.floor(this.#lease.validMs) - MARGIN_MS;
    // The deadlines of a handover last until this process has replaced them.
    const isTakenOver =
      view.records.volumeLease.has(handover) &&
      standbyVolumes(view, machineId).every((name) => this.deadlineOf(name) !== undefined);
    await this.#report(
      (shippedAt, maxLossMs) =>
        writeDeadline({ now: steadyNow(), leaseEnd, shippedAt, maxLossMs, delayMs: this.#delayMs }),
      isTakenOver ? [deleteOp(keys.of("volumeLease", handover))] : [],
      signal,
    );
  }

  async #report(
    deadlineFor: (shippedAt: number | undefined, maxLossMs: number) => number,
    writes: readonly RequestOp[],
    signal: AbortSignal,
  ): Promise<void> {
    const { store, keys, view, machineId } = this.#context;
    const granted = new Map<string, Progress>();
    const volumes = standbyVolumes(view, machineId).map((name) => {
      const home = view.records.volume.get(name)!.value;
      const known = this.progressOf(name) ?? this.#firstProgress(name);
      this.#progress.set(name, known);
      const writesUntil = deadlineFor(known.shipped?.at, home.standby?.maxLossMs ?? 0);
      granted.set(name, { ...known, writesUntil });
      const progress = { ...known, writesUntil: Math.max(writesUntil, known.writesUntil) };
      return { name, progress };
    });
    const report = {
      at: steadyNow(),
      volumes,
      ...(!this.#options.canFence() && { unfenced: true }),
    };
    const key = keys.of("standbyReport", machineId);
    const leaseKey = keys.of("volumeLease", leaseNames(machineId)[0]);
    // A report that was delayed must not replace its successor.
    const stored = view.lookup("standbyReport", machineId);
    const { succeeded, revision } = await store.txn(
      {
        compare: [isThere(leaseKey), stored.unchanged],
        success: [putOp(key, encodeRecord("standbyReport", report)), ...writes],
      },
      { signal },
    );
    await view.reaches(revision, signal);
    if (!succeeded) {
      if (!view.records.volumeLease.has(leaseNames(machineId)[0])) this.#dropLease();
      throw new Error("the lease has expired, or an earlier report was stored late");
    }
    this.#granted = granted;
    this.#options.onRenewed();
    for (const [name, { epoch, writesUntil }] of granted) {
      const progress = this.#progress.get(name);
      if (progress?.epoch === epoch) this.#progress.set(name, { ...progress, writesUntil });
    }
  }

  #firstProgress(name: string): Progress {
    const { view } = this.#context;
    const state = stateOf(view, name);
    if (state?.progress !== undefined) return state.progress;
    const { id: copy, epoch = 0, base } = view.records.volume.get(name)!.value;
    // No unit has run in this epoch, so the copy still equals its base.
    const shipped = state !== undefined &&
      base?.copy === copy && { machine: base.machine, snapshot: base.snapshot, at: steadyNow() };
    return { epoch, copy, writesUntil: 0, ...(shipped && { shipped }) };
  }
}
