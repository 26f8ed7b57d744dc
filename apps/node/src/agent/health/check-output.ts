import { once } from "node:events";
import type { ProcessExit } from "@flotilla/supervisor";
import { OutputPipe } from "../../pipes.js";

/** As in Docker. */
const OUTPUT_MAX = 4_096;
/** A process that the check left behind may keep the pipe open. */
const DRAIN_MS = 250;

/** How a check's command ended, and the end of its output on one line if that was captured. */
export type CheckExit = ProcessExit & { readonly output?: string };

/** Runs a command with both output streams on a pipe in `directory`, and keeps their end. */
export async function withOutput(
  directory: string,
  run: (streams: { stdout?: string; stderr?: string }) => Promise<ProcessExit | undefined>,
): Promise<CheckExit | undefined> {
  // A full disk must not make the check fail.
  using pipe = await OutputPipe.create(directory).catch(() => undefined);
  if (pipe === undefined) return run({});
  let tail = "";
  pipe.stream.setEncoding("utf8").on("data", (text: string) => {
    tail = `${tail}${text}`.replaceAll(/[\s\p{Cc}]+/gu, " ");
    if (tail.length > OUTPUT_MAX) tail = `…${tail.slice(1 - OUTPUT_MAX)}`;
  });
  const exit = await run({ stdout: pipe.path, stderr: pipe.path });
  if (exit?.type !== "exited" || exit.code === 0) return exit;
  pipe.release();
  await once(pipe.stream, "close", { signal: AbortSignal.timeout(DRAIN_MS) }).catch(() => {});
  return { ...exit, output: tail.trim() };
}
