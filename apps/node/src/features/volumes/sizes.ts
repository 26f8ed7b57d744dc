import { json } from "node:stream/consumers";
import type { VolumeInfo } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import { sendJson } from "../../api/http-errors.js";
import type { Router } from "../../api/router.js";
import type { PeerContext } from "./routes/peer-routes.js";
import { startProgram } from "./run-program.js";
import type { VolumeDisk } from "./volume-disk.js";

const ROUTE = "GET /flotilla/v1/local/volume-sizes";
/** A listing waits this long for new figures, and then shows the previous ones. */
const WAIT_MS = 1_000;
/** A slow measurement is repeated only after this many times its duration. */
const PAUSE_FACTOR = 20;

/** The disk usage of this machine's copies. It is measured only on request, one copy at a time. */
export class VolumeSizes {
  readonly #disk: VolumeDisk;
  readonly #signal: AbortSignal;
  /** By `NAME@ID`. */
  #sizes: Record<string, number> = {};
  #running: Promise<void> | undefined;
  #nextAt = 0;

  constructor(disk: VolumeDisk, signal: AbortSignal) {
    this.#disk = disk;
    this.#signal = signal;
  }

  /** Adds the route that {@link withSizes} calls. */
  serve(router: Router): void {
    router.on(ROUTE, async ({ response, signal }) => {
      if (performance.now() >= this.#nextAt) {
        this.#running ??= this.#measure()
          .catch(() => undefined)
          .finally(() => {
            this.#running = undefined;
          });
        await Promise.race([this.#running, sleep(WAIT_MS, signal)]);
      }
      sendJson(response, 200, this.#sizes);
    });
  }

  async #measure(): Promise<void> {
    const startedAt = performance.now();
    const sizes: Record<string, number> = {};
    for (const copy of await this.#disk.list()) {
      const bytes = await diskUsage(this.#disk.pathOf(copy), this.#signal);
      const key = `${copy.name}@${copy.id}`;
      if (bytes >= 0) this.#sizes[key] = sizes[key] = bytes;
    }
    this.#sizes = sizes;
    const tookMs = performance.now() - startedAt;
    this.#nextAt = tookMs > WAIT_MS ? performance.now() + PAUSE_FACTOR * tookMs : 0;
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
export async function diskUsage(path: string, signal: AbortSignal): Promise<number> {
  // du fails if a file disappears meanwhile, and still prints the sum.
  const du = startProgram(["nice", "du", "-sxD", "--block-size=1", "--", path], signal, [0, 1]);
  du.stdin.end();
  const [output] = await Promise.all([du.stdout.toArray(), du.done]);
  return Number.parseInt(output.join(""), 10);
}
