import { randomBytes } from "node:crypto";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";

/** After this long, any restic removes a lock that was not refreshed. */
const STALE_MS = 30 * 60_000;

/** The host names of the runs that are in progress in this process. */
const running = new Set<string>();

/**
 * Tracks the runs of restic that may have left a lock. `restic unlock` sends SIGHUP to the PID in each
 * lock that has its host name, whichever process has that PID now. So each run gets a host name of its
 * own, and `unlock` runs under the name of a dead one, in a PID namespace without other processes.
 */
export class Locks {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Calls `run` with a new host name. The name is kept on disk until the run has succeeded. */
  async track<T>(run: (host: string) => Promise<T>): Promise<T> {
    const host = newHost();
    running.add(host);
    try {
      await makeDirectories(this.#directory, 0o700);
      await writeFile(join(this.#directory, host), "");
      const result = await run(host);
      await rm(join(this.#directory, host), { force: true });
      return result;
    } finally {
      running.delete(host);
    }
  }

  /** Calls `unlock` for each run that failed or was killed, also in an earlier process. */
  async clear(unlock: (host: string) => Promise<unknown>): Promise<void> {
    const names = await readdir(this.#directory).catch(() => []);
    const dead = names.filter((host) => !running.has(host));
    for (const host of dead) {
      const file = join(this.#directory, host);
      await unlock(host).catch(async (error: unknown) => {
        // This bounds the names that pile up while the repository is out of reach.
        if (Date.now() - (await stat(file)).mtimeMs > STALE_MS) await rm(file);
        throw error;
      });
      await rm(file, { force: true });
    }
  }
}

function newHost(): string {
  return `${hostname()
    .replaceAll(/[^\w-]/g, "-")
    .slice(0, 40)}.${randomBytes(6).toString("hex")}`;
}
