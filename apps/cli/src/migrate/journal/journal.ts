import { randomBytes } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";
import { JOURNAL_VERSION, type JournalState } from "./records.js";

/** The space that is set aside, so that a move can be undone on a full disk. */
const RESERVE_BYTES = 8 * 2 ** 20;

/** The durable record of this server's moves. Callers change `state`, and save it before they act on it. */
export class Journal {
  readonly state: JournalState;
  readonly #directory: string;

  private constructor(directory: string, state: JournalState) {
    this.#directory = directory;
    this.state = state;
  }

  /** Reads the journal, or returns an empty one. Throws if it is damaged or of a newer release. */
  static async read(directory: string): Promise<Journal> {
    const path = join(directory, "journal.json");
    let state: JournalState;
    try {
      state = JSON.parse(await readFile(path, "utf8")) as JournalState;
      if (typeof state.version !== "number") throw new Error("it has no version");
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== "ENOENT") {
        const hint = "restore that file; it has Docker's restart policies and networks";
        throw new CliError(`cannot read ${path}: ${messageOf(cause)}`, { hint, cause });
      }
      state = { version: JOURNAL_VERSION, projects: [], networks: [], managers: [], policies: {} };
    }
    if (state.version === JOURNAL_VERSION) return new Journal(directory, state);
    throw new CliError(`cannot read ${path}: it has version ${state.version}`, {
      hint: "use the release of flotilla that wrote it, or a newer one",
    });
  }

  /** Resolves once `state` is on disk. On a full disk, it uses up the reserve. */
  async save(): Promise<void> {
    const path = join(this.#directory, "journal.json");
    const text = `${JSON.stringify(this.state, undefined, 2)}\n`;
    try {
      await replaceFile(path, text);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
      await this.releaseSpace();
      await replaceFile(path, text);
    }
  }

  /** Sets space aside. The bytes are random, because a file system may compress. */
  reserveSpace(): Promise<void> {
    return writeFile(join(this.#directory, "reserve"), randomBytes(RESERVE_BYTES));
  }

  releaseSpace(): Promise<void> {
    return rm(join(this.#directory, "reserve"), { force: true });
  }

  /** Records that no move is in progress. */
  async endMove(): Promise<void> {
    this.state.move = undefined;
    await this.releaseSpace();
    await this.save();
  }
}
