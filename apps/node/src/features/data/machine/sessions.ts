import { isWithin } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { Serial } from "../../../serial.js";
import type { FeatureContext } from "../../feature.js";
import { isBatchOrOneOff } from "../jobs.js";
import { DataMap } from "../map.js";
import { type Operation, type Report, SESSION_MS, SILENCE_MS_MAX } from "../protocol.js";
import type { CheckpointRecord, Part, Target } from "../records.js";
import { replacedBy, replacedCopies } from "../targets.js";
import type { Capture } from "./capture/capture.js";
import { type Journal, listJournals } from "./capture/journals.js";
import {
  type CheckpointMachine,
  checkpointCapture,
  PAUSED,
  REPLACING,
} from "./checkpoint-capture.js";
import type { Source } from "./in-place.js";
import type { UnitFilter } from "./writer-stops.js";

/** The parts of the daemon that {@link Sessions} uses. */
export interface SessionOptions
  extends Pick<FeatureContext, "machineId" | "log">,
    CheckpointMachine {
  /** Aborts when the daemon ends. */
  readonly closing: AbortSignal;
}

/** This machine's share of one checkpoint in progress. It is in memory, so a crash ends every pause. */
interface Session {
  readonly abort: AbortController;
  /** Closes the session if the leader falls silent. */
  readonly timer: NodeJS.Timeout;
  /** The time since the leader's last request, in steps of the timer. A stall of this process adds only one. */
  silentMs: number;
  /** Resolves once the latest request has ended. It never rejects. */
  work: Promise<unknown>;
  readonly capture: Capture;
  /** Keeps jobs from starting until the writers have stopped. */
  jobBlock?: Disposable | undefined;
}

/** How many settled checkpoints are remembered, to refuse the late requests of a deposed leader. */
const SETTLED_MAX = 1_000;

/** Carries out the leader's requests on this machine. */
export class Sessions {
  readonly #options: SessionOptions;
  readonly #open = new Map<string, Session>();
  /** The targets that are being filled from a backup, by the ID of their record. */
  readonly #filling = new Set<{ id: string; abort: AbortController; work: Promise<unknown> }>();
  #settled: string[] = [];
  readonly #settling = new Serial();

  constructor(options: SessionOptions) {
    this.#options = options;
    options.writerStops.block((model) => this.#awaitsData(model), REPLACING);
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
      return { sizes: await this.#options.disk.space.check(record, signal) };
    }
    if (operation === "estimate") {
      return { pausedMs: await this.#options.disk.parts.estimatePause(record.parts, signal) };
    }
    if (operation === "settle") return this.#settling.run(() => this.#settle(id, record));

    // All other requests need a session, and extend it.
    if (operation === "prepare") this.#openSession(id, record);
    const session = this.#open.get(id);
    if (session === undefined || session.abort.signal.aborted) throw interrupted();
    session.silentMs = 0;
    session.timer.refresh();
    if (operation === "renew") return {};

    const work = this.#work(operation, id, record, session);
    // After a failure, the writers need not wait for the leader.
    session.work = work.catch(() => resume(session)).catch(() => undefined);
    const report = await work;

    // If the session has ended meanwhile, the writers have resumed too early, so the work is invalid.
    session.abort.signal.throwIfAborted();
    return report;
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
    const either = AbortSignal.any([signal, abort.signal]);
    const work = this.#options.disk.targets.stageFrom(
      id,
      target,
      source(either),
      record.restore,
      either,
    );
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
    const isPath = name.startsWith("/");
    const overlaps = (other: string): boolean =>
      other === name || (isPath && (isWithin(name, other) || isWithin(other, name)));

    for (const { value: record } of this.#options.view.records.checkpoint.values()) {
      const { staged } = this.#ownShare(record);
      if (!staged?.committed) continue;
      const replaced = staged.targets.flatMap((target) => target.inPlace ?? []);
      if (replaced.some((part) => overlaps(part.name) || part.covers?.some(overlaps))) return true;
    }
    return false;
  }

  /** Opens the session of a checkpoint, unless it has one or is settled. */
  #openSession(id: string, record: CheckpointRecord): void {
    if (this.#settled.includes(id) || this.#open.has(id)) return;
    const timer = setInterval(() => this.#onSilence(id), SESSION_MS).unref();
    const abort = new AbortController();
    const capture = checkpointCapture(this.#options, id, record, abort.signal);
    this.#open.set(id, { abort, timer, silentMs: 0, work: Promise.resolve(), capture });
  }

  /** Closes a session whose leader is gone. One that is only slow keeps its record, which a successor discards. */
  #onSilence(id: string): void {
    const { view } = this.#options;
    const session = this.#open.get(id)!;
    session.silentMs += SESSION_MS;
    // A view that lags may not have the record yet.
    const { state = "taking" } = view.records.checkpoint.get(id)?.value ?? {};
    const mayBeSlow = view.connected && state === "taking" && session.silentMs < SILENCE_MS_MAX;
    if (!mayBeSlow) void this.#close(id);
  }

  /** Carries out a request that belongs to a session. */
  async #work(
    operation: Operation,
    id: string,
    record: CheckpointRecord,
    session: Session,
  ): Promise<Report> {
    const { disk, writerStops, view } = this.#options;
    const { parts, restore, staged = { from: id, targets: [] } } = record;
    const { signal } = session.abort;
    const { capture } = session;
    switch (operation) {
      case "prepare":
        return restore ? {} : { sizes: await disk.space.measure(record, signal) };
      case "quiesce": {
        const isAwaited: UnitFilter = (model) => isBatchOrOneOff(model) && capture.stops(model);
        session.jobBlock ??= writerStops.block(isAwaited, restore ? REPLACING : PAUSED);
        return { jobs: writerStops.running(isAwaited).map(({ name }) => name.name) };
      }
      case "precopy":
        await capture.reviewPauses();
        await capture.precopy();
        return {};
      case "stop-workers":
        await capture.stopEarly(record.workers ?? []);
        return {};
      case "stop": {
        // Read the record that blocks the units, so that they stay stopped if this session ends.
        if (restore) await view.refresh({ signal });
        const stop = await capture.stop();
        // Publish the stops, or a deployment or a restore would take a stopped writer for a failed or ready one.
        await Promise.all([disk.parts.flush(parts), stop && writerStops.published()]);
        return {};
      }
      case "freeze":
        await capture.freeze();
        return {};
      case "snapshot":
        await capture.snapshot();
        return {};
      case "copy":
        await capture.copyLast();
        await capture.finish();
        if (parts.some(({ method }) => method === "copy")) await disk.parts.sync(signal);
        await resume(session);
        return { pausedMs: Math.ceil(capture.pausedMs) };
      default:
        // Only `stage` is left.
        for (const target of staged.targets)
          await disk.targets.stage(id, staged.from, target, signal);
        return {};
    }
  }

  /** Installs committed targets or drops the others, and deletes the parts of a discarded checkpoint. */
  async #settle(id: string, { state, parts, staged, restore }: CheckpointRecord): Promise<Report> {
    const { disk, log, closing } = this.#options;

    // End all work on the record.
    this.#settled = [...this.#settled.slice(-SETTLED_MAX), id];
    await this.#close(id);
    for (const { abort, work } of [...this.#filling].filter((filling) => filling.id === id)) {
      abort.abort(interrupted());
      await work;
    }

    // Inner paths come first: their staged files would be moved away with the outer one.
    const depth = ({ inPlace }: Target): number => inPlace?.path?.length ?? 0;
    const targets = (staged?.targets ?? []).toSorted((a, b) => depth(b) - depth(a));
    const earlier: Record<string, readonly string[]> = {};
    const journals: Record<string, string> = {};
    for (const target of targets) {
      if (staged?.committed) {
        const kept = await this.#keepJournals(id, target, restore);
        if (kept !== undefined) journals[target.name] = kept;
        // A checkpoint that is being deleted accounts for no file.
        const captured = parts.find(({ name }) => state === "ready" && name === target.name);
        const paths = await disk.targets.install(id, target, closing, restore, captured);
        if (paths.length > 0) log.info({ data: target.name, paths }, "kept replaced files");
        earlier[target.name] = paths;
      } else {
        await disk.targets.drop(id, target, closing, restore);
      }
    }

    // This may read many files, so it follows the installations that units wait for.
    for (const part of state === "ready" ? replacedCopies({ parts, staged }) : []) {
      const paths = await disk.targets.keepReplacedCopy(id, part, closing);
      if (paths.length > 0) log.info({ data: part.name, paths }, "kept replaced files");
      earlier[part.name] = paths;
    }

    if (state === "discarded") {
      // Journals go with the checkpoint that has their databases. Otherwise those stay on the disk.
      if (parts.length > 0 && !staged?.committed) await disk.targets.deleteJournals(id, closing);
      await disk.parts.delete(id, parts, closing);
    }
    return { earlier, journals };
  }

  /** Moves a target's stale journals aside. Returns their directory, also if an earlier request has moved them. */
  async #keepJournals(
    id: string,
    target: Target,
    restore: CheckpointRecord["restore"],
  ): Promise<string | undefined> {
    const { disk, log, closing } = this.#options;
    const journals = await this.#staleJournals(id, target);
    if (journals.length > 0)
      await disk.targets.keepJournals(id, target, journals, closing, restore);

    const path = await disk.targets.findKeptJournals(id, target);
    if (path) log.warn({ data: target.name, path }, "kept the SQLite journals of replaced data");
    return path;
  }

  /** Lists the journals that containers still have of the databases which a target replaces. */
  async #staleJournals(id: string, target: Target): Promise<Journal[]> {
    const { view, layerOf, closing } = this.#options;
    const map = new DataMap(this.#options);
    const mounts = replacedBy(target).flatMap((data) => map.overlapping(data));
    const journals = await listJournals(mounts, layerOf);
    if (journals.length === 0) return [];

    // A repeated request may arrive after the record has let the units start. Their journals are then new.
    await view.refresh({ signal: closing });
    const record = view.records.checkpoint.get(id)?.value;
    const pending = (record && this.#ownShare(record).staged?.targets) ?? [];
    return pending.length > 0 ? journals : [];
  }

  /** Aborts a session's work, and resumes its writers. */
  async #close(id: string): Promise<void> {
    const session = this.#open.get(id);
    if (session === undefined) return;
    clearInterval(session.timer);
    session.abort.abort(interrupted());

    // Resume before and after the wait: the work may hang, and it may also pause writers just before it ends.
    await resume(session).catch(() => undefined);
    await session.work;
    await resume(session).catch(() => undefined);
    await session.capture[Symbol.asyncDispose]();
    this.#open.delete(id);
  }

  /** Returns a record with only this machine's parts and targets. */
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

  /** Checks whether a unit's data is being replaced. It reads the records, which survive a reboot. */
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

/** Lets a session's writers continue, and its jobs start. */
async function resume(session: Session): Promise<void> {
  using _jobBlock = session.jobBlock;
  session.jobBlock = undefined;
  await session.capture.resume();
}

function interrupted(): NodeError {
  return new NodeError("failed", "flotillad was restarted, or lost contact with the leader");
}
