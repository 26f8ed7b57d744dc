import { canCopyLive, startProgram } from "../../../volumes/index.js";

/** A copy of data that is in use. Its destination may be a directory, a btrfs snapshot or a repository. */
export interface Copy extends AsyncDisposable {
  /** Copies while the writers run, so that little is left for the pause. It can be repeated. */
  catchUp(): Promise<void>;
  /** Copies the rest, while the writers are paused. */
  copyLast(): Promise<void>;
  /** Completes the destination after the pause, without reading the source. */
  finish(): Promise<unknown>;
}

/** The speed that an estimate assumes, in bytes for each millisecond. */
const BYTES_PER_MS = 500_000;
/** A file that has changed within this time probably changes again during a capture. */
const RECENT_MINUTES = 5;
/** The time to freeze and thaw, and to start the programs. */
const FIXED_MS = 100;

/** Returns a copy that has only the given steps. */
export function copyInSteps(steps: Pick<Copy, "copyLast"> & Partial<Copy>): Copy {
  const nothing = async (): Promise<void> => {};
  return { catchUp: nothing, finish: nothing, [Symbol.asyncDispose]: nothing, ...steps };
}

/** Estimates how long the last step of a copy takes, in milliseconds. It reads no file. */
export async function estimatePause(source: string, signal: AbortSignal): Promise<number> {
  const recent = (await canCopyLive(source)) ? ["-cmin", `-${RECENT_MINUTES}`] : [];
  const start = performance.now();
  // Files may vanish meanwhile.
  const find = startProgram(
    ["find", source, ...recent, "-type", "f", "-printf", "%k\\n"],
    signal,
    [0, 1],
  );
  find.stdin.end();
  let kibibytes = 0;
  let rest = "";
  for await (const chunk of find.stdout) {
    const lines = `${rest}${chunk}`.split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) kibibytes += Number(line);
  }
  await find.done;
  // The copy lists the tree as well, and then compares that listing.
  return FIXED_MS + 2 * (performance.now() - start) + (kibibytes * 1_024) / BYTES_PER_MS;
}
