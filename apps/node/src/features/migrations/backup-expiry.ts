import { existsSync } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { isBackup } from "./backup.js";

const KEPT_MS = 30 * 86_400_000;
/** The longest wait. A timer does not follow a step of the clock, and a failure needs a retry. */
const WAIT_MS_MAX = 3_600_000;

/** Deletes each backup after 30 days, because it keeps deleted secrets. It has a timer only while there is one. */
export class BackupExpiry implements AsyncDisposable {
  readonly #directory: string;
  readonly #log: Logger;
  #timer: NodeJS.Timeout | undefined;
  #checks: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(directory: string, log: Logger) {
    this.#directory = directory;
    this.#log = log;
  }

  /** Deletes the expired backups, and waits for the others. Call it at the start and after a backup. Never rejects. */
  check(): Promise<void> {
    this.#checks = this.#checks.then(() => this.#check());
    return this.#checks;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await this.#checks;
    clearTimeout(this.#timer);
  }

  async #check(): Promise<void> {
    if (this.#isClosed) return;
    const task = backgroundTask(this.#log, "delete the expired backups of migrations");
    let waitMs = WAIT_MS_MAX;
    try {
      waitMs = await deleteExpired(this.#directory);
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
    clearTimeout(this.#timer);
    if (waitMs === Infinity) return;
    this.#timer = setTimeout(() => void this.check(), Math.min(waitMs, WAIT_MS_MAX));
  }
}

/** Returns the milliseconds until the next backup expires, or Infinity if none is left. */
async function deleteExpired(directory: string): Promise<number> {
  const names = existsSync(directory) ? await readdir(directory) : [];
  let nextMs = Infinity;
  for (const file of names.filter(isBackup).map((name) => join(directory, name))) {
    const leftMs = (await stat(file)).mtimeMs + KEPT_MS - Date.now();
    if (leftMs > 0) nextMs = Math.min(nextMs, leftMs);
    else await rm(file, { force: true });
  }
  return nextMs;
}
