import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { StringDecoder } from "node:string_decoder";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { openStreams } from "../../../api/exec/streams.js";
import { NodeError } from "../../../errors.js";
import PIPELINE_SCRIPT from "./pipeline.sh?raw";

/** The name of a dump's file in its snapshot. */
export const DUMP_FILE = "dump";
const STDERR_LIMIT = 500;

/** Returns the arguments that run a command line, and fail if any command in it does. */
export function dumpArguments(command: string): string[] {
  const hasPipe = /(?<!\|)\|(?!\|)/.test(command);
  return hasPipe ? ["/bin/sh", "-c", PIPELINE_SCRIPT, command] : ["/bin/sh", "-ec", command];
}

/** Runs a dump command in its container. Rejects unless it prints something and succeeds. */
export async function writeDump(
  supervisor: LocalSupervisor,
  { unit, command }: { readonly unit: string; readonly command: string },
  { pipes, signal }: { readonly pipes: string; readonly signal: AbortSignal },
  target: Writable,
): Promise<void> {
  using streams = await openStreams({}, false, pipes, () => undefined);
  const { stdout, stderr } = streams.outputs;
  let errors = "";
  let size = 0;
  async function keepErrors(): Promise<void> {
    const decoder = new StringDecoder();
    for await (const chunk of stderr!)
      errors = (errors + decoder.write(chunk)).slice(-STDERR_LIMIT);
  }
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of stdout!) {
      size += chunk.length;
      // The target may still hold it when the next one is read.
      yield Buffer.from(chunk);
    }
  }
  const errorsKept = keepErrors().catch(() => undefined);
  const argv = dumpArguments(command);
  const executed = supervisor.exec(
    unit,
    {
      path: argv[0]!,
      argv,
      ignoreFailure: false,
      noEnvironmentExpansion: true,
      privileges: "default",
    },
    {
      ...streams.given,
      signal,
      killsChildren: true,
      onFailed(reason) {
        errors = reason;
      },
    },
  );
  const [exit] = await Promise.all([
    executed.finally(() => streams.release()),
    pipeline(counted(), target, { end: false, signal }),
  ]);
  streams.finish();
  await errorsKept;
  const isSuccess = exit?.type === "exited" && exit.code === 0;
  if (isSuccess && size > 0) return;
  const failure =
    exit?.type === "exited" ? `exited with status ${exit.code}` : "was ended before it finished";
  const detail = errors.trim().replaceAll(/\s*\n\s*/g, "; ");
  throw new NodeError(
    "failed",
    `the dump command in ${unit} ${isSuccess ? "printed nothing" : failure}${detail && `: ${detail}`}`,
    { hint: "it must write the dump to standard output, and each command in it must succeed" },
  );
}
