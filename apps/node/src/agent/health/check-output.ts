import { StringDecoder } from "node:string_decoder";
import { openStandardPipes } from "@flotilla/container";
import type { ProcessExit } from "@flotilla/supervisor";

/** As in Docker. */
const OUTPUT_MAX = 4_096;

/** How a check's command ended, and the end of its output on one line if that was captured. */
export type CheckExit = ProcessExit & { readonly output?: string };

/** Runs a command with both output streams on a pipe in `directory`, and keeps their end. */
export async function withOutput(
  directory: string,
  run: (streams: { stdout?: string; stderr?: string }) => Promise<ProcessExit | undefined>,
): Promise<CheckExit | undefined> {
  // A full disk must not make the check fail.
  using pipes = await openStandardPipes(directory).catch(() => undefined);
  if (pipes === undefined) return run({});
  const output = tailOf(pipes.stdout).catch(() => "");
  const exit = await run({ stdout: pipes.paths.stdout, stderr: pipes.paths.stdout });
  if (exit?.type !== "exited" || exit.code === 0) return exit;
  pipes.finish();
  return { ...exit, output: await output };
}

async function tailOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  const decoder = new StringDecoder();
  let tail = "";
  for await (const chunk of chunks) {
    tail = `${tail}${decoder.write(chunk)}`.replaceAll(/[\s\p{Cc}]+/gu, " ");
    if (tail.length > OUTPUT_MAX) tail = `…${tail.slice(1 - OUTPUT_MAX)}`;
  }
  return tail.trim();
}
