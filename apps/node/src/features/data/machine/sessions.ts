import { anySignal } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import { isBatchOrOneOff } from "../jobs.js";
import { DataMap } from "../map.js";
import { isWithin } from "../places.js";
import { type Operation, type Report, SESSION_MS } from "../protocol.js";
import type { CheckpointRecord, Part, Target } from "../records.js";
import { replacedBy } from "../targets.js";
import { CaptureShare, PAUSED, REPLACING, type ShareOptions } from "./capture/share.js";
import type { UnitFilter } from "./holds.js";
import type { Source } from "./in-place.js";

/** The parts of the daemon that {@link Sessions} uses. */
export interface SessionOptions extends Pick<FeatureContext, "machineId">, ShareOptions {
  /** Aborts when the daemon ends. */
  readonly closing: AbortSignal;
}

/** This machine's share of one checkpoint in progress. It is in memory, so a crash ends every pause. */
interface Session {
  readonly abort: AbortController;
  readonly timer: NodeJS.Timeout;
  work: Promise<unknown>;
  readonly capture: CaptureShare;
  /** Keeps jobs from starting until the writers have stopped. */
  jobBlock?: Disposable | undefined;
}

/** A deposed leader's request may arrive after the next one has settled the checkpoint. */
const SETTLED_MAX = 1_000;

/** Carries out the leader's requests on this machine. */
export class Sessions {
  readonly #options: SessionOptions;
  readonly #open = new Map<string, Session>();
  /** The targets that are being filled from a backup, by the ID of their record. */
  readonly #filling = new Set<{ id: string; abort: AbortController; work: Promise<unknown> }>();
  #settled: string[] = [];
  #settling: Promise<unknown> = Promise.resolve();

  constructor(options: SessionOptions) {
    this.#options = options;
    options.holds.block((model) => this.#awaitsData(model), REPLACING);
    options.closing.addEventListener("abort", () => {
      for (const id of this.#open.keys()) void this.#close(id);
    });
  }

  /**
   * Carries out one request for this machine's share of a record. See `OPERATIONS`. `signal` aborts only
   * a `check` or an `estimate`: other work ends with its session.
   */
  async run(
    operation: Operation,
    id: string,
    whole: CheckpointRecord,
    signal: AbortSignal,
  ): Promise<Report> {
    const record = this.#ownShare(whole);
    if (operation === "check") {
      await this.#options.disk.check(record.parts, record.staged, signal);
      return {};
    }
    if (operation === "estimate") {
      return { pausedMs: await this.#options.disk.estimatePause(record.parts, signal) };
    }
    if (operation === "settle") {
      const settled = this.#settling.then(() => this.#settle(id, record));
      this.#settling = settled.catch(() => undefined);
      return settled;
    }
    if (operation === "prepare" && !this.#settled.includes(id) && !this.#open.has(id)) {
      const timer = setTimeout(() => void this.#close(id), SESSION_MS).unref();
      const abort = new AbortController();
      const capture = new CaptureShare(this.#options, id, record, abort.signal);
      this.#open.set(id, { abort, timer, work: Promise.resolve(), capture });
    }
    const session = this.#open.get(id);
    if (session === undefined || session.abort.signal.aborted) throw interrupted();
    session.timer.refresh();
    if (operation === "renew") return {};
    const work = this.#work(operation, id, record, session);
    // After a failure, the writers need not wait for the leader.
    session.work = work.catch(() => resume(session)).catch(() => undefined);
    const report = await work;
    // The writers may have continued before the work was done.
    session.abort.signal.throwIfAborted();
    return report ?? {};
  }

  /** Prepares one target of a restore. It is aborted if the record is settled meanwhile. */
  async stage(
    id: string,
    record: CheckpointRecord,
    target: Target,
    source: (signal: AbortSignal) => Source,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#settled.includes(id)) throw interrupted();
    const abort = new AbortController();
    const either = anySignal([signal, abort.signal]);
    const work = this.#options.disk.stageFrom(id, target, source(either), record.restore, either);
    const filling = { id, abort, work: work.catch(() => undefined) };
    this.#filling.add(filling);
    await work.finally(() => this.#filling.delete(filling));
  }

  /** Returns why a unit's volumes cannot be provided yet, if they are being replaced. */
  whyWaits(model: UnitModel): string | undefined {
    return this.#awaitsData(model) ? REPLACING : undefined;
  }

  /** Tells whether committed files have yet to be put into a volume or path of this machine. */
  isInstalling(name: string): boolean {
    const isSame = (other: string): boolean =>
      other === name || (name.startsWith("/") && (isWithin(name, other) || isWithin(other, name)));
    return [...this.#options.view.records.checkpoint.values()].some(({ value }) => {
      const { committed, targets = [] } = this.#ownShare(value).staged ?? {};
      return (
        committed &&
        targets.some(
          ({ inPlace }) => inPlace && [inPlace.name, ...(inPlace.covers ?? [])].some(isSame),
        )
      );
    });
  }

  async #work(
    operation: Operation,
    id: string,
    record: CheckpointRecord,
    session: Session,
  ): Promise<Report | undefined> {
    const { disk, holds, view } = this.#options;
    const { parts, restore, staged = { from: id, targets: [] } } = record;
    const { signal } = session.abort;
    const { capture } = session;
    switch (operation) {
      case "prepare":
        return restore ? {} : { sizes: await disk.measure(parts, record.staged, signal) };
      case "quiesce": {
        const isAwaited: UnitFilter = (model) => isBatchOrOneOff(model) && capture.stops(model);
        session.jobBlock ??= holds.block(isAwaited, restore ? REPLACING : PAUSED);
        return { jobs: holds.running(isAwaited).map(({ name }) => name.name) };
      }
      case "precopy":
        return void (await capture.precopy());
      case "stop-workers":
        return void (await capture.stopWorkers());
      case "stop":
        // The record must hold the units back before this session, which may end at any time, does not.
        if (restore) await view.refresh({ signal });
        await capture.stop();
        return;
      case "freeze":
        return void (await capture.freeze());
      case "snapshot":
        return void (await capture.snapshot());
      case "copy": {
        const pausedMs = await capture.copy();
        await resume(session);
        return { pausedMs };
      }
      default:
        for (const target of staged.targets) await disk.stage(id, staged.from, target, signal);
        return;
    }
  }

  async #settle(id: string, { state, parts, staged, restore }: CheckpointRecord): Promise<Report> {
    const { disk, closing } = this.#options;
    this.#settled = [...this.#settled.slice(-SETTLED_MAX), id];
    await this.#close(id);
    for (const { abort, work } of [...this.#filling].filter((one) => one.id === id)) {
      abort.abort(interrupted());
      await work;
    }
    const earlier: Record<string, readonly string[]> = {};
    // The files that are staged for an inner path would be moved away with the outer one.
    const depth = ({ inPlace }: Target): number => (restore ? (inPlace?.path?.length ?? 0) : 0);
    for (const target of (staged?.targets ?? []).toSorted((a, b) => depth(b) - depth(a))) {
      if (staged?.committed)
        earlier[target.name] = await disk.install(id, target, closing, restore);
      else await disk.drop(id, target, closing, restore);
    }
    if (state === "discarded") await disk.delete(id, parts, closing);
    return restore ? { earlier } : {};
  }

  async #close(id: string): Promise<void> {
    const session = this.#open.get(id);
    if (session === undefined) return;
    clearTimeout(session.timer);
    session.abort.abort(interrupted());
    // The work may hang, and it may also pause writers just before it ends.
    await resume(session).catch(() => undefined);
    await session.work;
    await resume(session).catch(() => undefined);
    await session.capture.close();
    this.#open.delete(id);
  }

  #ownShare(record: CheckpointRecord): CheckpointRecord {
    const isOwn = ({ machine }: Part): boolean => machine === this.#options.machineId;
    const { parts, staged } = record;
    const targets = staged?.targets.filter(({ source }) => isOwn(source)) ?? [];
    return {
      ...record,
      parts: parts.filter(isOwn),
      ...(staged && { staged: { ...staged, targets } }),
    };
  }

  /** The store has this fact, so that it also holds after a reboot. */
  #awaitsData(model: UnitModel): boolean {
    return [...this.#options.view.records.checkpoint.values()].some(({ value }) => {
      // The units of a restore keep running, and may restart, until all of its data has arrived.
      const isSwitching = value.state === "taking" && (!value.restore || !!value.restore.stops);
      if (!isSwitching && !value.staged?.committed) return false;
      const replaced = this.#ownShare(value).staged?.targets.flatMap(replacedBy);
      return new DataMap(this.#options).mustRestart(model, replaced ?? []);
    });
  }
}

async function resume(session: Session): Promise<void> {
  using _jobBlock = session.jobBlock;
  session.jobBlock = undefined;
  await session.capture.resume();
}

function interrupted(): NodeError {
  return new NodeError("failed", "flotillad was restarted, or lost contact with the leader");
}
