import { lstat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { ifMissing } from "../../volumes/index.js";
import type { Journal } from "./capture/journals.js";
import { copyFiles, erase, syncAll, tryMove, typeOf } from "./files.js";

/** The places that can keep the journals of a replaced database. */
interface Places {
  /** The path of the replaced file, if that is kept alone. SQLite finds a journal beside it. */
  readonly file: string | undefined;
  /** Gets all other journals, by unit. */
  readonly directory: string;
}

/** The suffix of the index of a write-ahead log. */
const INDEX = "-shm";

/**
 * Takes journals out of their stopped containers, because SQLite would replay them over the new database.
 * It can be repeated after a crash.
 */
export async function moveJournalsAside(
  journals: readonly Journal[],
  { file, directory }: Places,
  signal: AbortSignal,
): Promise<void> {
  for (const { unit, layer, database, suffix } of journals) {
    // Several containers may each have a journal of the same file.
    const isBeside = file !== undefined && (await typeOf(file + suffix)) === "missing";
    const kept = isBeside ? file : join(directory, unit, database);
    await makeDirectories(dirname(kept), 0o700);

    // The journal goes last, so that a repetition finds the rest.
    for (const ending of [INDEX, suffix]) {
      await moveDurably(join(layer, database + ending), kept + ending, signal);
    }
  }
}

async function moveDurably(from: string, to: string, signal: AbortSignal): Promise<void> {
  // A container could put a link or a device there.
  const stats = await lstat(from).catch(ifMissing(undefined));
  if (!stats?.isFile()) return;

  if (!(await tryMove(from, to))) {
    await copyFiles(from, to, signal);
    await syncAll(dirname(to), signal);
    await erase(from, signal);
  }
  await syncAll(dirname(from), signal);
}
