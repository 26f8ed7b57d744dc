import { json } from "node:stream/consumers";
import type { VolumeInfo } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { sendJson } from "../../api/http-errors.js";
import type { Router } from "../../api/router.js";
import { backgroundTask } from "../../background-task.js";
import type { CopyName } from "./copies.js";
import { sectorsWritten } from "./disk-writes.js";
import type { PeerContext } from "./routes/peer-routes.js";
import { startProgram } from "./run-program.js";
import type { VolumeDisk } from "./volume-disk.js";

const ROUTE = "GET /flotilla/v1/local/volume-sizes";
/** A listing waits this long for new figures, and then shows the previous ones. */
const WAIT_MS = 1_000;
/** A slow measurement is repeated only after this many times its duration. */
const PAUSE_FACTOR = 20;
/** The time that all copies share in one round in the background. One that exceeds its part skips rounds. */
const BUDGET_MS = 300;
const STALE_MS_MAX = 6 * 3_600_000;

/** The disk usage of this machine's copies. It is measured one copy at a time. */
export class VolumeSizes {
  readonly #disk: VolumeDisk;
  readonly #signal: AbortSignal;
  readonly #log: Logger;
  /** By `NAME@ID`. */
  #sizes: Record<string, number> = {};
  #running: Promise<void> | undefined;
  #nextAt = 0;
  readonly #staleAt = new Map<string, number>();
  /** By `NAME@ID`, how much had been written to the copy's disk when it was last measured in the background. */
  readonly #sectorsWritten = new Map<string, number>();
  #refreshing: Promise<void> | undefined;

  constructor(disk: VolumeDisk, signal: AbortSignal, log: Logger) {
    this.#log = log;
    this.#disk = disk;
    this.#signal = signal;
  }

  /** Adds the route that {@link withSizes} calls. */
  serve(router: Router): void {
    router.on(ROUTE, async ({ response, signal }) => {
      if (performance.now() >= this.#nextAt) {
        this.#running ??= backgroundTask(this.#log, "measure the volumes")
          .watch(this.#measure())
          .finally(() => {
            this.#running = undefined;
          });
        await Promise.race([this.#running, sleep(WAIT_MS, signal)]);
      }
      sendJson(response, 200, this.#sizes);
    });
  }

  /** Returns a copy's size at its last measurement, in bytes. */
  of({ name, id }: CopyName): number | undefined {
    return this.#sizes[`${name}@${id}`];
  }

  /** Measures in the background those copies whose figure is older than `ageMs`. Slow ones wait longer. */
  keepFresh(copies: readonly CopyName[], ageMs: number): void {
    const byKey = new Map(copies.map((copy) => [`${copy.name}@${copy.id}`, copy]));
    const refresh = async (): Promise<void> => {
      for (const [key, copy] of byKey) {
        const startedAt = performance.now();
        if (startedAt < (this.#staleAt.get(key) ?? 0)) continue;
        if (this.#signal.aborted) return;
        const task = backgroundTask(this.#log, `measure the volume ${copy.name}`);
        await task.watch(this.#measureIfWritten(key, copy));
        const pauseMs = (ageMs * (performance.now() - startedAt)) / (BUDGET_MS / byKey.size);
        this.#staleAt.set(key, startedAt + Math.max(ageMs, Math.min(pauseMs, STALE_MS_MAX)));
      }
    };
    for (const [key, at] of this.#staleAt) if (at < performance.now()) this.#staleAt.delete(key);
    for (const key of this.#sectorsWritten.keys()) {
      if (!byKey.has(key)) this.#sectorsWritten.delete(key);
    }
    this.#refreshing ??= refresh().finally(() => {
      this.#refreshing = undefined;
    });
  }

  /** Walking the files would wake a disk that sleeps, and without a write their size is the same. */
  async #measureIfWritten(key: string, copy: CopyName): Promise<void> {
    const sectors = await sectorsWritten(this.#disk.pathOf(copy));
    if (sectors !== undefined && sectors === this.#sectorsWritten.get(key)) return;
    const bytes = await this.#measureCopy(copy);
    if (sectors !== undefined && bytes >= 0) this.#sectorsWritten.set(key, sectors);
  }

  async #measure(): Promise<void> {
    const startedAt = performance.now();
    const sizes: Record<string, number> = {};
    for (const copy of await this.#disk.list()) {
      const bytes = await this.#measureCopy(copy);
      if (bytes >= 0) sizes[`${copy.name}@${copy.id}`] = bytes;
    }
    this.#sizes = sizes;
    const tookMs = performance.now() - startedAt;
    this.#nextAt = tookMs > WAIT_MS ? performance.now() + PAUSE_FACTOR * tookMs : 0;
  }

  async #measureCopy(copy: CopyName): Promise<number> {
    const bytes = await diskUsage(this.#disk.pathOf(copy), this.#signal);
    if (bytes >= 0) this.#sizes[`${copy.name}@${copy.id}`] = bytes;
    return bytes;
  }
}

/** Adds the sizes that the volumes' machines report in time. */
export async function withSizes(
  { peers }: PeerContext,
  volumes: readonly VolumeInfo[],
  signal: AbortSignal,
): Promise<VolumeInfo[]> {
  const machines = new Set(
    volumes.flatMap(({ machine, machineUp }) => (machineUp && machine) || []),
  );
  const answers = [...machines].map(async (machine) => {
    const asked = peers.open(machine, { route: ROUTE, signal, timeoutMs: 3 * WAIT_MS });
    return [machine, await asked.then(json).catch(() => undefined)] as const;
  });
  const byMachine = new Map(await Promise.all(answers));
  return volumes.map((volume) => {
    const sizes = byMachine.get(volume.machine) as Record<string, unknown> | undefined;
    const sizeBytes = sizes?.[`${volume.name}@${volume.id}`];
    return typeof sizeBytes === "number" ? { ...volume, sizeBytes } : volume;
  });
}

/** Returns the space that a file or a tree takes on its file system, in bytes. It is NaN if there is none. */
export async function diskUsage(
  path: string,
  signal: AbortSignal,
  excluded: readonly string[] = [],
  { crossesMounts = false }: { readonly crossesMounts?: boolean } = {},
): Promise<number> {
  const patterns = excluded.map((inner) => `--exclude=${literalPattern(inner)}`);
  const command = [
    "nice",
    "du",
    crossesMounts ? "-sD" : "-sxD",
    "--block-size=1",
    ...patterns,
    "--",
    path,
  ];
  // du fails if a file disappears meanwhile, and still prints the sum.
  const du = startProgram(command, signal, [0, 1]);
  du.stdin.end();
  const [output] = await Promise.all([du.stdout.toArray(), du.done]);
  return Number.parseInt(output.join(""), 10);
}

/** Returns a pattern that matches only this path. Rust's du knows no escapes, but both have brackets. */
function literalPattern(path: string): string {
  return path.replace(/[*?[]/g, "[$&]").replaceAll("\\", "[\\\\]");
}
