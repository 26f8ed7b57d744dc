import { rmdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import type { ContainerVolume } from "@flotilla/units";
import { conflict } from "./context.js";
import { entriesOf } from "./files.js";
import { runProgram } from "./run-program.js";

const PROGRAM_MS = 30_000;

/**
 * The volumes of type tmpfs on this machine. As in Docker, each is mounted while a container uses it,
 * and loses its files when the last one stops.
 */
export class MemoryVolumes {
  readonly #root: string;
  /** The volumes of each unit. */
  readonly #users = new Map<string, readonly string[]>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(root: string) {
    this.#root = root;
  }

  /** Notes that a unit uses those of `volumes` that are a tmpfs. */
  use(unit: string, volumes: readonly ContainerVolume[]): void {
    const names = volumes.flatMap(({ name, tmpfs }) => (tmpfs === undefined ? [] : (name ?? [])));
    if (names.length > 0) this.#users.set(unit, names);
  }

  /** Mounts a volume that is in use, unless it is mounted. Returns its path. */
  mount(name: string, options: string): Promise<string> {
    return this.#inTurn(async () => {
      const path = join(this.#root, name);
      await makeDirectories(path, 0o700);
      if (await this.#isMounted(path)) return path;
      const argv = ["mount", "-n", "-t", "tmpfs", "-o", options || "defaults", "tmpfs", path];
      await runProgram(argv, AbortSignal.timeout(PROGRAM_MS)).catch((error: unknown) => {
        const message = `cannot mount the tmpfs of volume ${name}: ${messageOf(error)}`;
        throw conflict(message, "check o in its driver_opts, such as size=100m,uid=1000");
      });
      return path;
    });
  }

  async release(unit: string): Promise<void> {
    if (this.#users.delete(unit)) await this.unmountUnused();
  }

  /** Also frees the volumes of units that ended while no daemon ran. */
  unmountUnused(): Promise<void> {
    return this.#inTurn(async () => {
      for (const name of await entriesOf(this.#root)) {
        if ([...this.#users.values()].flat().includes(name)) continue;
        const path = join(this.#root, name);
        if (await this.#isMounted(path)) {
          await runProgram(["umount", "-n", "--lazy", path], AbortSignal.timeout(PROGRAM_MS));
        }
        await rmdir(path);
      }
    });
  }

  async #isMounted(path: string): Promise<boolean> {
    return (await stat(path)).dev !== (await stat(this.#root)).dev;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}
