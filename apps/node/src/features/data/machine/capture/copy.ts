import { mkdir } from "node:fs/promises";
import { canCopyLive, LiveCopy, startProgram } from "../../../volumes/index.js";
import { copyFiles } from "../files.js";

/** A copy of data that is in use. See {@link LiveCopy} for its steps. */
export type Copy = Pick<LiveCopy, "catchUp" | "copyLast" | "finish" | typeof Symbol.asyncDispose>;

/** The speed that an estimate assumes, in bytes for each millisecond. */
const BYTES_PER_MS = 500_000;
/** A file that has changed within this time probably changes again during a capture. */
const RECENT_MINUTES = 5;
/** The time to freeze and thaw, and to start the programs. */
const FIXED_MS = 100;

/**
 * Begins a copy of the real path `source` at `target`, whose directory must exist. Unless
 * {@link canCopyLive}, all is copied during the pause, and nothing can be `excluded`.
 */
export async function openCopy(
  source: string,
  target: string,
  excluded: readonly string[],
  signal: AbortSignal,
): Promise<Copy> {
  if (await canCopyLive(source)) {
    await mkdir(target, { recursive: true });
    return new LiveCopy(source, target, excluded, signal);
  }
  const nothing = async (): Promise<void> => {};
  return {
    catchUp: nothing,
    copyLast: () => copyFiles(source, target, signal),
    finish: nothing,
    [Symbol.asyncDispose]: nothing,
  };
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
