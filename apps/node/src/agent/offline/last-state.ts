import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFile, syncPath } from "@flotilla/internal/node";
import type { Logger } from "pino";
import * as v from "valibot";
import { backgroundTask } from "../../background-task.js";
import type { SavedRecord } from "../../state/view/cluster-view.js";
import { recordsToSave, type SavedRecordsSource } from "../../state/view/saved-records.js";

/** The options of a {@link LastStateWriter}. */
export interface LastStateOptions extends SavedRecordsSource {
  readonly dataDirectory: string;
  readonly log: Logger;
}

const FILE = "last-state.json";
/** How soon a change is saved if it may concern this machine's units, and how soon otherwise. */
const OWN_CHANGE_MS = 500;
const OTHER_CHANGE_MS = 10_000;

const FileSchema = v.object({
  format: v.literal(1),
  records: v.array(
    v.object({
      key: v.string(),
      value: v.unknown(),
      createRevision: v.number(),
      modRevision: v.number(),
    }),
  ),
});

/** Reads the records that the machine saved last. Returns undefined if there are no usable ones. */
export async function readLastState(
  dataDirectory: string,
  log: Logger,
): Promise<readonly SavedRecord[] | undefined> {
  const file = join(dataDirectory, FILE);
  try {
    return v.parse(FileSchema, JSON.parse(await readFile(file, "utf8"))).records;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    log.warn({ file, reason: messageOf(error) }, "cannot read the saved state; ignoring it");
    return undefined;
  }
}

/** Keeps the records that this machine's units depend on in a file, for a start without a quorum. */
export class LastStateWriter {
  readonly #options: LastStateOptions;
  readonly #stopListening: () => void;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Infinity;
  #writing: Promise<void> = Promise.resolve();
  /** The write that waits for the current one. There is at most one. */
  #queued: Promise<void> | undefined;
  #written: string | undefined;
  #isClosed = false;

  constructor(options: LastStateOptions) {
    this.#options = options;
    const { view, machineId } = options;
    let seen = -1;
    this.#stopListening = view.onChange((concerned) => {
      if (concerned.has(machineId)) this.#schedule(OWN_CHANGE_MS);
      else if (view.lastChange !== seen) this.#schedule(OTHER_CHANGE_MS);
      seen = view.lastChange;
    });
    this.#schedule(OWN_CHANGE_MS);
  }

  /** Resolves once the file shows the current view, or was deleted because it cannot. Never rejects. */
  save(): Promise<void> {
    if (this.#isClosed) return this.#writing;
    this.#queued ??= this.#writing.then(() => {
      this.#queued = undefined;
      return this.#write();
    });
    this.#writing = this.#queued;
    return this.#queued;
  }

  /** Saves once more. Call it before a shutdown moves the units away. */
  async close(): Promise<void> {
    this.#stopListening();
    const saving = this.save();
    this.#isClosed = true;
    await saving;
    clearTimeout(this.#timer);
  }

  #schedule(ms: number): void {
    if (performance.now() + ms >= this.#dueAt) return;
    this.#dueAt = performance.now() + ms;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#dueAt = Infinity;
      void this.save();
    }, ms).unref();
  }

  async #write(): Promise<void> {
    const { view, machineId, dataDirectory, log } = this.#options;
    // A machine whose lease has expired still runs the units of the last file.
    if (!view.listed || !view.machines.has(machineId)) return;
    const file = join(dataDirectory, FILE);
    const task = backgroundTask(log, "save the state");
    try {
      const text = JSON.stringify({ format: 1, records: recordsToSave(this.#options) });
      if (text === this.#written) return;
      await replaceFile(file, text);
      this.#written = text;
      task.succeeded();
    } catch (error) {
      task.failed(error);
      this.#written = undefined;
      // An outdated file could start a unit whose data has moved away since.
      await rm(file, { force: true }).catch(() => undefined);
      await syncPath(dataDirectory).catch(() => undefined);
      this.#schedule(OTHER_CHANGE_MS);
    }
  }
}
