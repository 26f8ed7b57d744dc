import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { isTemporaryPath } from "@flotilla/internal";
import { isUploadSource } from "@flotilla/internal/compose";
import { replaceFile } from "@flotilla/internal/node";
import type { PreparationHook, PreparationRequest, PreparedImage } from "@flotilla/supervisor";
import type { ContainerSection, UnitModel } from "@flotilla/units";
import { healthTestCommand } from "@flotilla/units/internal";
import type { Logger } from "pino";
import * as v from "valibot";
import { backgroundTask } from "../../background-task.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { exposedTcpPorts } from "./client-ports.js";
import { hasSampledData, sampleData } from "./data-sample.js";
import { type DataPlace, isFirstStart } from "./first-start.js";

/** Compose's `start_interval` in milliseconds. */
const START_INTERVAL_LABEL = "flotilla.start-interval-ms";
/** Docker's default. */
const START_INTERVAL_MS = 5_000;
const START_INTERVAL_MS_MIN = 100;

/** The healthy runs that are remembered for each unit, so that a rollback finds its image. */
const RUNS_MAX = 8;
/** The units that are remembered. A forgotten one only waits longer for its next first check. */
const UNITS_MAX = 4_096;

/** Devices, sockets and the machine's configuration. */
const NOT_DATA = /^\/(?:dev|etc|proc|sys|(?:var\/)?run)(?:\/|$)/;

const sample = v.pipe(v.array(v.object({ path: v.string(), createdMs: v.number() })), v.readonly());
const run = v.object({
  /** The manifest digest. */
  image: v.string(),
  data: v.array(v.object({ source: v.string(), sample })),
  /** The revision of the unit's move to this machine. */
  arrival: v.optional(v.number()),
});
const schema = v.object({
  /** Newest first. */
  healthy: v.array(run),
  /** The latest start, until it is healthy. */
  pending: v.optional(
    v.object({
      ...v.omit(run, ["data"]).entries,
      sources: v.array(v.string()),
      isFirst: v.boolean(),
      intervalMs: v.number(),
      exposed: v.optional(v.array(v.number())),
    }),
  ),
});
type HealthyRun = v.InferOutput<typeof run>;
type Memory = v.InferOutput<typeof schema>;

export interface FirstStartsOptions {
  /** Gets a small file for each unit that has data and a health check. */
  readonly directory: string;
  readonly view: Pick<ClusterView, "units" | "records">;
  readonly machineId: string;
  readonly log: Logger;
}

/**
 * Remembers on which data the image of each Compose service has been healthy. As a hook, it must
 * run after those that provide the image and the volumes.
 */
export class FirstStarts implements PreparationHook {
  readonly name: string = "first-start";
  readonly #options: FirstStartsOptions;
  /** The latest start of each running unit. After a handover, it comes from the unit's file. */
  readonly #starts = new Map<string, Memory["pending"]>();
  readonly #writes = new Map<string, Promise<void>>();
  #isPruned = false;

  constructor(options: FirstStartsOptions) {
    this.#options = options;
  }

  applies({ container, service }: UnitModel): boolean {
    return container !== undefined && service?.type !== "oneshot";
  }

  async prepare(request: PreparationRequest): Promise<undefined> {
    const { name, model, content, image, filesOnly } = request;
    const { container } = model;
    if (filesOnly || container === undefined || image === undefined) return;
    this.#starts.set(name, undefined);
    const test =
      container.health.command ?? healthTestCommand(image.config.Healthcheck?.Test ?? []);
    if (test.length === 0 || !isFromCompose(content)) return;
    const data = await dataOf(container, request);
    const hasVolatileData = isVolatile(container, image, request);
    if (data.length === 0 && !hasVolatileData) return;
    const [sources, arrival] = [data.map(({ source }) => source), this.#arrivalOf(name)];
    await this.#update(name, async ({ healthy }) => {
      const earlier = healthy.find((one) => one.image === image.digest);
      const isFirst = isFirstStart({
        data,
        hasVolatileData,
        wasHealthyOnData: earlier !== undefined && (await hasDataOf(earlier, sources)),
        hasMoved: arrival !== undefined && arrival !== healthy[0]?.arrival,
      });
      const intervalMs = startIntervalOf(container, image);
      const exposed = exposedTcpPorts(Object.keys(image.config.ExposedPorts ?? {}));
      const pending = { image: image.digest, sources, arrival, isFirst, intervalMs, exposed };
      if (!request.signal.aborted) this.#starts.set(name, pending);
      return { healthy, pending };
    });
  }

  async adopt(): Promise<undefined> {}

  async release(unit: string): Promise<void> {
    this.#starts.delete(unit);
  }

  /** Returns Docker's start interval if a running container is in its first start, or undefined. */
  startIntervalMs(unit: string): number | undefined {
    if (!this.#starts.has(unit)) this.#starts.set(unit, this.#read(unit).pending);
    const start = this.#starts.get(unit);
    return start?.isFirst ? start.intervalMs : undefined;
  }

  /** Returns the TCP ports that the image of a container in its first start exposes. */
  exposedPorts(unit: string): readonly number[] {
    return this.#starts.get(unit)?.exposed ?? [];
  }

  /** Records that a running container has passed its check. Never rejects. */
  async noteHealthy(unit: string): Promise<void> {
    const start = this.#starts.get(unit);
    if (start === undefined) return;
    this.#starts.set(unit, undefined);
    await this.#update(unit, async ({ healthy }) => {
      const data = await Promise.all(
        start.sources.map(async (source) => ({ source, sample: await sampleData(source) })),
      );
      const others = healthy.filter(({ image }) => image !== start.image);
      const latest = { image: start.image, data, arrival: start.arrival };
      return { healthy: [latest, ...others].slice(0, RUNS_MAX) };
    });
  }

  /** Returns the revision of a unit's move to this machine, unless its file has changed since. */
  #arrivalOf(unit: string): number | undefined {
    const { view, machineId } = this.#options;
    const departure = view.records.departure.get(unit);
    if (departure === undefined || departure.value.from[0]?.machine === machineId) return undefined;
    const isUnchanged = departure.modRevision > (view.units.get(unit)?.modRevision ?? Infinity);
    return isUnchanged ? departure.modRevision : undefined;
  }

  #pathOf(unit: string): string {
    const hash = createHash("sha256").update(unit).digest("hex").slice(0, 32);
    return join(this.#options.directory, `${hash}.json`);
  }

  #read(unit: string): Memory {
    try {
      return v.parse(schema, JSON.parse(readFileSync(this.#pathOf(unit), "utf8")));
    } catch {
      return { healthy: [] };
    }
  }

  /** The file is not synced: without it, the next start counts as a first one, which is safe. */
  #update(unit: string, change: (memory: Memory) => Promise<Memory>): Promise<void> {
    const { log } = this.#options;
    const path = this.#pathOf(unit);
    const write = async (): Promise<void> => {
      const memory = await change(this.#read(unit));
      const options = { mode: 0o666, directoryMode: 0o700, isDurable: false };
      await replaceFile(path, JSON.stringify(memory), options);
      await this.#prune();
    };
    const task = backgroundTask(log, "record the start of a container");
    const done: Promise<void> = (this.#writes.get(unit) ?? Promise.resolve())
      .then(write)
      .then(task.succeeded, task.failed)
      .finally(() => this.#writes.get(unit) === done && this.#writes.delete(unit));
    this.#writes.set(unit, done);
    return done;
  }

  /** Deletes the oldest files, once for each daemon. */
  async #prune(): Promise<void> {
    if (this.#isPruned) return;
    this.#isPruned = true;
    const { directory } = this.#options;
    const paths = (await readdir(directory)).map((name) => join(directory, name));
    if (paths.length <= UNITS_MAX) return;
    const files = await Promise.all(
      paths.map(async (path) => ({ path, at: (await stat(path).catch(() => {}))?.mtimeMs ?? 0 })),
    );
    for (const { path } of files.sort((a, b) => b.at - a.at).slice(UNITS_MAX)) {
      await rm(path, { force: true });
    }
  }
}

function dataOf(
  container: ContainerSection,
  { volumes = [] }: PreparationRequest,
): Promise<DataPlace[]> {
  const named = container.volumes.flatMap(({ name, destination }) =>
    name === undefined ? [] : resolve("/", destination),
  );
  const paths = container.binds.filter(
    ({ source }) => !NOT_DATA.test(source) && !isUploadSource(source),
  );
  const mounts = [...volumes, ...paths];
  return Promise.all(
    mounts
      .filter(({ readOnly, destination }) => !readOnly && !isTemporaryPath(destination))
      .map(async ({ source, destination }) => ({
        source,
        isEmpty: (await sampleData(source)).length === 0,
        moves: named.includes(destination),
      })),
  );
}

function isVolatile(
  { binds, shares = [] }: ContainerSection,
  { config }: PreparedImage,
  { volumes = [] }: PreparationRequest,
): boolean {
  // The daemon never looks at a share, so it cannot tell whether the data there is new.
  if (shares.some(({ readOnly }) => !readOnly)) return true;
  const mounted = [...volumes, ...binds, ...shares].map(({ destination }) =>
    resolve("/", destination),
  );
  return Object.keys(config.Volumes ?? {})
    .map((path) => resolve("/", path))
    .some((path) => path !== "/" && !isTemporaryPath(path) && !mounted.includes(path));
}

async function hasDataOf({ data }: HealthyRun, sources: readonly string[]): Promise<boolean> {
  for (const source of sources) {
    const then = data.find((one) => one.source === source);
    if (then === undefined || !(await hasSampledData(source, then.sample))) return false;
  }
  return true;
}

function startIntervalOf({ labels }: ContainerSection, { config }: PreparedImage): number {
  const given = [
    Number(labels[START_INTERVAL_LABEL]),
    (config.Healthcheck?.StartInterval ?? 0) / 1e6,
  ];
  return Math.max(START_INTERVAL_MS_MIN, given.find((ms) => ms > 0) ?? START_INTERVAL_MS);
}
