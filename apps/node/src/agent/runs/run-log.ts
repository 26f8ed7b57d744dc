import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import type { Logger } from "pino";
import * as v from "valibot";
import { type Run, RunSchema } from "../../state/kinds/core.js";

const FILE = "runs.json";
/** The oldest entries are dropped beyond this number. The cluster has its own copy of them. */
const RUNS_MAX = 5_000;

const FileSchema = v.object({ format: v.literal(1), runs: v.record(v.string(), RunSchema) });

/** The latest run of each of this machine's containers, in a file that survives a power loss. */
export class RunLog {
  /** The data directory had no such file, so it is new or an earlier release has used it. */
  readonly isNew: boolean;
  readonly #directory: string;
  readonly #log: Logger;
  readonly #runs: Map<string, Run>;
  #writing: Promise<void> = Promise.resolve();
  /** The write that waits for the current one. There is at most one. */
  #queued: Promise<void> | undefined;

  private constructor(directory: string, log: Logger, runs: Record<string, Run> | undefined) {
    this.isNew = runs === undefined;
    this.#directory = directory;
    this.#log = log;
    this.#runs = new Map(Object.entries(runs ?? {}));
  }

  /** Reads the file of a data directory. A damaged file counts as a missing one. */
  static async open(directory: string, log: Logger): Promise<RunLog> {
    const file = join(directory, FILE);
    try {
      const { runs } = v.parse(FileSchema, JSON.parse(await readFile(file, "utf8")));
      return new RunLog(directory, log, runs);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") {
        log.warn({ file, reason: messageOf(error) }, "cannot read the results of runs");
      }
      return new RunLog(directory, log, undefined);
    }
  }

  get(unit: string): Run | undefined {
    return this.#runs.get(unit);
  }

  /** Replaces a unit's entry, or deletes it. The file follows in the background. */
  set(unit: string, run: Run | undefined): void {
    if (JSON.stringify(run) === JSON.stringify(this.#runs.get(unit))) return;
    this.#runs.delete(unit);
    if (run !== undefined) this.#runs.set(unit, run);
    const [oldest = ""] = this.#runs.keys();
    if (this.#runs.size > RUNS_MAX) this.#runs.delete(oldest);
    this.save();
  }

  /** Writes the file in the background. */
  save(): void {
    this.#queued ??= this.#writing.then(() => {
      this.#queued = undefined;
      return this.#write();
    });
    this.#writing = this.#queued;
  }

  /** Resolves once all changes so far are on disk, or could not be written. Never rejects. */
  synced(): Promise<void> {
    return this.#writing;
  }

  /** A full disk must not keep containers from starting. The cluster's copy then stands alone. */
  async #write(): Promise<void> {
    const file = join(this.#directory, FILE);
    const text = JSON.stringify({ format: 1, runs: Object.fromEntries(this.#runs) });
    try {
      await writeFile(`${file}.new`, text, { mode: 0o600, flush: true });
      await rename(`${file}.new`, file);
      await syncPath(this.#directory);
    } catch (error) {
      this.#log.warn({ file, reason: messageOf(error) }, "cannot save the results of runs");
    }
  }
}
