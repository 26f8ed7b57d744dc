import { lstat, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bootId } from "../boot-id.js";
import { removeBelow } from "./folders.js";

/** A directory that goes with an activation of a service, and the machine's own one that it is in. */
export interface Leaving {
  readonly root: string;
  readonly path: string;
  /** It is a link: anything else in its place is somebody else's. */
  readonly isLink?: boolean;
}

interface Notes {
  readonly boot: string;
  readonly leavings: readonly Leaving[];
}

const FOLDER = "leavings";

/**
 * What activations make outside of the supervisor's own directory. It is noted there for as long as it is
 * there, so that a supervisor that was killed with its units leaves nothing: neither secrets, nor a lock that keeps
 * a service from its next start.
 */
export class Leavings {
  readonly #notes: string;
  readonly #log: (message: string) => void;

  constructor(directory: string, unit: string, log: (message: string) => void) {
    this.#notes = join(directory, FOLDER, unit);
    this.#log = log;
  }

  /** Before they are made. A disk that is full keeps no service from its start. */
  async note(leavings: readonly Leaving[]): Promise<void> {
    if (leavings.length === 0) return;
    const notes: Notes = { boot: bootId(), leavings };
    try {
      await mkdir(join(this.#notes, ".."), { recursive: true });
      await writeFile(this.#notes, JSON.stringify(notes));
    } catch (error) {
      this.#log(`Failed to record cleanup paths: ${(error as Error).message}`);
    }
  }

  /** `all`: nothing that was noted is left then. */
  async remove(leavings: readonly Leaving[], all: boolean): Promise<void> {
    if (leavings.length === 0) return;
    for (const leaving of leavings) {
      await removeLeaving(leaving).catch((error: Error) => {
        this.#log(`Failed to remove ${leaving.path}: ${error.message}`);
      });
    }
    if (all) await rm(this.#notes, { force: true }).catch(() => {});
  }
}

/** Clears up after an earlier supervisor; `kept` units go on. */
export async function removeLeavings(directory: string, kept: readonly string[]): Promise<void> {
  const units = await readdir(join(directory, FOLDER)).catch(() => []);
  const read = async (unit: string): Promise<Notes> =>
    parseNotes(await readFile(join(directory, FOLDER, unit), "utf8").catch(() => ""));
  const goOn = await Promise.all(units.filter((name) => kept.includes(name)).map(read));
  // Units may have had a /tmp in common.
  const used = new Set(goOn.flatMap(({ leavings }) => leavings.map(({ path }) => path)));
  for (const unit of units.filter((name) => !kept.includes(name))) {
    const notes = join(directory, FOLDER, unit);
    const { boot, leavings } = await read(unit);
    // /run began anew with the machine: what has such a name now is somebody else's.
    const own = leavings.filter(
      ({ root, path }) => !used.has(path) && (boot === bootId() || !root.startsWith("/run")),
    );
    const removed = await Promise.allSettled(own.map(removeLeaving));
    // The next one tries again.
    if (removed.every(({ status }) => status === "fulfilled")) await rm(notes, { force: true });
  }
}

async function removeLeaving({ root, path, isLink }: Leaving): Promise<void> {
  const found = isLink ? await lstat(path).catch(() => undefined) : undefined;
  if (!isLink || found?.isSymbolicLink()) await removeBelow(root, path);
}

/** Torn by a crash of the machine, they tell nothing. */
function parseNotes(text: string): Notes {
  try {
    return JSON.parse(text) as Notes;
  } catch {
    return { boot: "", leavings: [] };
  }
}
