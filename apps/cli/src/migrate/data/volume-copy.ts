import { createHash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@flotilla/internal/node";
import { canCopyLive, catchUp, run, scan, TreeCopier } from "@flotilla/internal/tree-copy";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { findDifference } from "./compare-trees.js";
import type { Places } from "./places.js";
import { diskUsage, freeBytesAt, noRoomError, RESERVE_BYTES } from "./space.js";

/** The record that a move has installed a copy of one state of its source. */
interface Receipt {
  readonly moveId: string;
  readonly sourceState: string;
  readonly kept?: string | undefined;
}

/** A copy in progress. */
interface Draft {
  readonly directory: string;
  readonly copier: TreeCopier;
}

/**
 * Copies one volume beside its target, which changes only by a rename of the complete, synced copy.
 * After a crash, an unfinished copy is deleted and made again.
 */
export class VolumeCopy implements AsyncDisposable {
  readonly places: Places;
  readonly #moveId: string;
  /** Starts the names of this volume's entries in the work directory. */
  readonly #prefix: string;
  #draft: Draft | undefined;

  constructor(volume: string, places: Places, moveId: string) {
    this.places = places;
    this.#moveId = moveId;
    this.#prefix = `flotilla-${createHash("sha256").update(volume).digest("hex").slice(0, 16)}`;
  }

  /** Creates the work directory, and deletes the copies that an interrupted command has left there. */
  async open(): Promise<void> {
    // The asynchronous function reports a full disk as ENOENT.
    mkdirSync(this.places.workDirectory, { recursive: true, mode: 0o700 });
    await this.#deleteDrafts();
  }

  /** Copies while the source is in use. Returns false if its file system may hide later changes. */
  async copyLive(): Promise<boolean> {
    if (await this.#receipt()) return true;
    if (!(await canCopyLive(this.places.source))) return false;
    const { copier, directory } = await this.#begin();
    await catchUp(() => copier.copyLive());
    // This leaves little for the sync during the downtime.
    await syncFileSystem(directory);
    return true;
  }

  /** Copies the last changes, and compares the copy with the source, whose writers must have stopped. */
  async complete(): Promise<void> {
    if (this.#draft === undefined && (await this.#receipt())) return;
    const { source } = this.places;
    const { copier, directory } = await this.#begin();
    await copier.copyLast();
    await copier.finish();

    const [path] = await Promise.all([
      findDifference(source, directory),
      syncFileSystem(directory),
    ]);
    if (path === undefined) return;
    throw new CliError(`the copy of ${source} differs at ${printable(path)}`, {
      hint: "stop the program that still writes there, and run the command again",
    });
  }

  /** Puts the completed copy in place. Returns the name under which replaced data is kept. */
  async install(): Promise<string | undefined> {
    if (this.#draft === undefined) return (await this.#receipt())?.kept;
    const [kept, sourceState] = await Promise.all([
      this.places.install(this.#draft.directory),
      this.#sourceState(),
    ]);
    this.#draft = undefined;

    const receipt: Receipt = { moveId: this.#moveId, sourceState, kept };
    await writeFile(this.#receiptFile, JSON.stringify(receipt), { flush: true });
    await syncPath(this.places.workDirectory);
    return kept;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#draft = undefined;
    await this.#deleteDrafts();
  }

  async #begin(): Promise<Draft> {
    if (this.#draft !== undefined) return this.#draft;
    const { source, workDirectory: path } = this.places;
    const neededBytes = (await diskUsage(source)) + RESERVE_BYTES;
    const freeBytes = freeBytesAt(path);
    if (neededBytes > freeBytes) throw noRoomError({ path, neededBytes, freeBytes });

    const directory = await mkdtemp(join(path, `${this.#prefix}-`));
    this.#draft = { directory, copier: new TreeCopier(source, directory, []) };
    return this.#draft;
  }

  async #deleteDrafts(): Promise<void> {
    const { workDirectory } = this.places;
    for (const name of await readdir(workDirectory)) {
      if (!name.startsWith(`${this.#prefix}-`)) continue;
      // The `cp` of a killed command may still add files. The next call deletes those.
      const command = ["rm", "-rf", "--one-file-system", "--", join(workDirectory, name)];
      await run(command, { tolerates: (line) => line.endsWith("Directory not empty") });
    }
  }

  get #receiptFile(): string {
    return join(this.places.workDirectory, `${this.#prefix}.json`);
  }

  /** Returns the receipt, if this move has installed the source as it is now. A torn one counts as none. */
  async #receipt(): Promise<Receipt | undefined> {
    const receipt = await readFile(this.#receiptFile, "utf8")
      .then((text) => JSON.parse(text) as Receipt)
      .catch(() => undefined);
    if (receipt?.moveId !== this.#moveId) return undefined;
    return receipt.sourceState === (await this.#sourceState()) ? receipt : undefined;
  }

  /** Hashes the inodes and change times of the source. Device numbers may differ after a reboot. */
  async #sourceState(): Promise<string> {
    const hash = createHash("sha256");
    for (const version of (await scan(this.places.source, [], true)).values()) {
      hash.update(version.slice(version.indexOf(":")));
    }
    return hash.digest("hex");
  }
}

async function syncFileSystem(path: string): Promise<void> {
  await run(["sync", "--file-system", "--", path]);
}
