import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { modelOf } from "../../../state/ties.js";
import type { FeatureContext } from "../../feature.js";
import type { Frozen, Volumes } from "../../volumes/index.js";
import { isWriter, type Place } from "../places.js";
import { type Operation, type Report, SESSION_MS } from "../protocol.js";
import type { CheckpointRecord, Part } from "../records.js";
import type { CheckpointDisk } from "./checkpoint-disk.js";
import type { Hold, Holds } from "./holds.js";

/** The parts of the daemon that {@link Sessions} uses. */
export interface SessionOptions
  extends Pick<FeatureContext, "view" | "models" | "machineId">,
    Pick<Volumes, "freeze"> {
  readonly disk: CheckpointDisk;
  readonly holds: Pick<Holds, "hold" | "block" | "running" | "spawned" | "published">;
  /** Aborts when the daemon ends. */
  readonly closing: AbortSignal;
}

/** This machine's share of one checkpoint in progress. It is in memory, so a crash ends every pause. */
interface Session {
  readonly abort: AbortController;
  readonly timer: NodeJS.Timeout;
  work: Promise<unknown>;
  hold?: Hold | undefined;
  block?: Disposable | undefined;
  frozen?: Frozen | undefined;
  pausedMs: number;
}

/** A deposed leader's request may arrive after the next one has settled the checkpoint. */
const SETTLED_MAX = 1_000;
const PAUSED = "it was paused for a checkpoint";

/** Carries out the leader's requests on this machine. */
export class Sessions {
  readonly #options: SessionOptions;
  readonly #open = new Map<string, Session>();
  #settled: string[] = [];
  #settling: Promise<unknown> = Promise.resolve();

  constructor(options: SessionOptions) {
    this.#options = options;
    options.holds.block((model) => this.#awaitsData(model), "its data is being put in place");
    options.closing.addEventListener("abort", () => {
      for (const id of this.#open.keys()) void this.#close(id);
    });
  }

  async run(operation: Operation, id: string, whole: CheckpointRecord): Promise<Report> {
    const record = this.#ownShare(whole);
    if (operation === "settle") {
      const settled = this.#settling.then(() => this.#settle(id, record));
      this.#settling = settled.catch(() => undefined);
      return settled;
    }
    if (operation === "prepare" && !this.#settled.includes(id) && !this.#open.has(id)) {
      const timer = setTimeout(() => void this.#close(id), SESSION_MS).unref();
      const work = Promise.resolve();
      this.#open.set(id, { abort: new AbortController(), timer, work, pausedMs: 0 });
    }
    const session = this.#open.get(id);
    if (session === undefined || session.abort.signal.aborted) throw interrupted();
    session.timer.refresh();
    if (operation === "renew") return {};
    const work = this.#work(operation, id, record, session);
    session.work = work.catch(() => undefined);
    const report = await work;
    // The writers may have continued before the work was done.
    session.abort.signal.throwIfAborted();
    return report ?? {};
  }

  async #work(
    operation: Operation,
    id: string,
    { parts, staged = { from: id, targets: [] } }: CheckpointRecord,
    session: Session,
  ): Promise<Report | undefined> {
    const { disk, holds, freeze } = this.#options;
    const { signal } = session.abort;
    const those = (keep: (part: Part) => boolean) => (model: UnitModel) =>
      this.#writes(model, parts.filter(keep));
    const copied = parts.filter(({ method }) => method === "copy");
    switch (operation) {
      case "prepare":
        return { sizes: await disk.measure(parts, staged, signal) };
      case "stop":
        session.block = holds.block(
          those(({ pause }) => pause === "freeze"),
          PAUSED,
        );
        if (parts.some(({ pause }) => pause === "stop")) {
          session.hold = await holds.hold(
            those(({ pause }) => pause === "stop"),
            signal,
            PAUSED,
          );
        }
        await holds.spawned(
          those(({ pause }) => pause === "freeze"),
          signal,
        );
        // The next steps would take a stopped writer for one that has failed, or that is ready.
        return void (await Promise.all([disk.flush(parts), session.hold && holds.published()]));
      case "freeze": {
        if (!parts.some(({ pause }) => pause === "freeze")) return;
        const writers = () => holds.running(those(() => true)).map(({ name }) => name.name);
        session.frozen = await freeze(writers);
        return;
      }
      case "snapshot":
        for (const part of parts) if (part.method === "snapshot") await disk.snapshot(id, part);
        if (!copied.some(({ pause }) => pause === "freeze")) await thaw(session);
        return;
      case "copy":
        for (const part of copied) await disk.copy(id, part, signal);
        await resume(session);
        if (copied.length > 0) await disk.sync(signal);
        return { pausedMs: Math.ceil(session.pausedMs) };
      default:
        for (const target of staged.targets) await disk.stage(id, staged.from, target, signal);
        return;
    }
  }

  async #settle(id: string, { state, parts, staged }: CheckpointRecord): Promise<Report> {
    const { disk, closing } = this.#options;
    this.#settled = [...this.#settled.slice(-SETTLED_MAX), id];
    await this.#close(id);
    for (const target of staged?.targets ?? []) {
      await (staged?.committed
        ? disk.install(id, target, closing)
        : disk.drop(id, target, closing));
    }
    if (state === "discarded") await disk.delete(id, parts, closing);
    return {};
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
      if (value.state !== "taking" && !value.staged?.committed) return false;
      const places = this.#ownShare(value).staged?.targets.map((one) => one.inPlace ?? one);
      return this.#writes(model, places ?? [], true);
    });
  }

  /** A container also has the mounts of its pod. */
  #writes(model: UnitModel, places: readonly Place[], orReads = false): boolean {
    const { view, models } = this.#options;
    const pod = model.container?.pod && modelOf(model.container.pod.unit, view, models);
    return [model, ...(pod ? [pod] : [])].some((one) =>
      isWriter(orReads ? writable(one) : one, places),
    );
  }
}

/** A unit that only reads must not see half of the files either. */
function writable(model: UnitModel): UnitModel {
  const { container } = model;
  if (container === undefined) return model;
  const open = <T>(mount: T): T => ({ ...mount, readOnly: false });
  const mounts = { volumes: container.volumes.map(open), binds: container.binds.map(open) };
  return { ...model, container: { ...container, ...mounts } };
}

async function thaw(session: Session): Promise<void> {
  const { frozen, block } = session;
  [session.frozen, session.block] = [undefined, undefined];
  using _block = block;
  session.pausedMs = Math.max(session.pausedMs, (await frozen?.thaw()) ?? 0);
}

async function resume(session: Session): Promise<void> {
  using hold = session.hold;
  session.hold = undefined;
  await thaw(session);
  if (hold?.units.length) session.pausedMs = performance.now() - hold.since;
}

function interrupted(): NodeError {
  return new NodeError("failed", "flotillad was restarted, or lost contact with the leader");
}
