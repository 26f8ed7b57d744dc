import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { shellWord } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import { ifMissing } from "../../volumes/index.js";
import { workDirectory } from "../credentials.js";
import type { Layer } from "../layers.js";
import { damageError, describeMissing, MissingList } from "../machine/missing-files.js";
import { TotalLossError } from "../restic/salvage.js";
import type { RecoveryOptions } from "./options.js";

const HERE = "this machine";

/** Collects the data that a recovery lacks. Without `--skip-damaged`, a loss through damage is an error. */
export class Losses {
  readonly #options: RecoveryOptions;
  readonly #notes: string[];
  readonly #names: string[] = [];

  /** Each loss is added to `notes`. */
  constructor(options: RecoveryOptions, notes: string[]) {
    this.#options = options;
    this.#notes = notes;
  }

  /** Notes what an item lacks after `restore`, which returns the layers that it has used, if any. */
  async watch(name: string, restore: () => Promise<readonly Layer[] | undefined>): Promise<void> {
    let layers: readonly Layer[] | undefined;
    try {
      layers = await restore();
    } catch (error) {
      if (!(error instanceof TotalLossError)) throw error;
      const command = `flotilla backup restore ${shellWord(name)} --machine ${this.#options.machine.name} --backup ID`;
      return await this.skip(name, `To restore it from another backup: ${command}`);
    }
    if (layers === undefined) return;

    // An interrupted attempt may have downloaded the item, so only the list knows.
    const missing = await new MissingList(this.#options.dataDirectory, layers).read();
    if (missing === undefined) return;
    if (!this.#options.skipDamaged) throw damageError(missing, HERE);
    this.#names.push(name);
    this.#notes.push(
      `${name} was restored without its damaged files: ${describeMissing(missing, HERE)}.`,
    );
  }

  /** Notes data of which nothing can be read. */
  async skip(name: string, advice: string): Promise<void> {
    if (!this.#options.skipDamaged) {
      throw new NodeError("failed", "its backup is damaged", {
        hint: "add --skip-damaged to restore all other data",
      });
    }
    this.#names.push(name);
    this.#notes.push(`${name} was not restored: its backup is damaged. ${advice}`);
  }

  /** Records data that the command should have restored. The caller has a note for it. */
  add(...names: readonly string[]): void {
    this.#names.push(...names);
  }

  /** Stores the outcome for {@link requireWholeRecovery}. */
  async save(): Promise<void> {
    const file = lossesFile(this.#options.dataDirectory);
    if (this.#names.length === 0) return await rm(file, { force: true });
    await writeFile(file, this.#names.join(", "));
    await syncPath(file);
  }
}

/** Lists the files that a download lacks, and throws if there are any and they may not be skipped. */
export async function acceptMissing(
  layers: readonly Layer[],
  paths: readonly string[],
  { dataDirectory, skipDamaged }: RecoveryOptions,
): Promise<void> {
  const list = new MissingList(dataDirectory, layers);
  await list.write(paths);
  const missing = await list.read();
  if (missing && !skipDamaged) throw damageError(missing, HERE);
}

/** Throws if the recovery that has set a machine up has left out data that it should have restored. */
export async function requireWholeRecovery(dataDirectory: string): Promise<void> {
  const names = await readFile(lossesFile(dataDirectory), "utf8").catch(ifMissing(""));
  if (names === "") return;
  const message = `this machine is set up, but the restore is partial: it lacks data of ${names}`;
  throw new NodeError("failed", message, {
    hint: "follow the notes of the restore; flotilla backup cat --backup ID finds files in another backup",
  });
}

function lossesFile(dataDirectory: string): string {
  return join(workDirectory(dataDirectory), "partly-restored");
}
