import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { Readable } from "node:stream";
import type { ExecInput, ExecOutput } from "@flotilla/client";
import type { LocalSupervisor, ProcessExit } from "@flotilla/supervisor";
import type { ClusterView } from "../../state/cluster-view.js";
import type { Call } from "../router.js";
import { unitName } from "../unit-routes.js";
import type { Asked, CommandInput } from "./asked.js";
import { notRunning, refusePod, requireContainer } from "./not-running.js";
import { type CommandStreams, openStreams } from "./streams.js";

/** What runs commands, and where their pipes lie; nobody else may write there. */
export interface CommandHost {
  readonly view: ClusterView;
  readonly supervisor: Pick<LocalSupervisor, "exec">;
  readonly directory: string;
}

/** A command whose set-up takes so long has begun, milliseconds: until then it can still be refused. */
const BEGUN_MS = 2_000;
/** What a command left in the background may still say once it has ended itself, milliseconds. */
const REST_MS = 500;
/** How long who sends input may take to see that the command has ended, milliseconds. */
const PARTING_MS = 1_000;
/** So often comes an empty line, milliseconds: by that a client is missed even where its input has to wait. */
const SIGN_OF_LIFE_MS = 5_000;

/** Runs a command beside a service of this machine: what it prints, and how it ends, is the answer. */
export async function runHere(
  call: Call,
  { command, input }: Asked,
  { supervisor, directory, view }: CommandHost,
): Promise<void> {
  const { response, parameters, signal } = call;
  const unit = unitName(parameters);
  refusePod(unit, view);
  const { argv, machine: _machine, terminal: _terminal, ...settings } = command;
  if ((settings.user ?? settings.workingDirectory) !== undefined) requireContainer(unit, view);
  let send = (_signal: string): void => {};
  using streams = await openStreams(command, input !== undefined, directory, (signal) =>
    send(signal),
  );
  const passed = passAll(streams, response, signal);
  const broken = new AbortController();
  let reason: string | undefined;
  const begun = setTimeout(begin, BEGUN_MS, response);
  const life = input && setInterval(showLife, SIGN_OF_LIFE_MS, response);
  try {
    const exit = await supervisor.exec(unit.name, execCommand(argv), {
      ...settings,
      ...streams.given,
      signal: AbortSignal.any([signal, broken.signal]),
      onStarted(sendIt) {
        send = sendIt;
        streams.release();
        begin(response);
        if (input) feed(input, streams, send, signal).catch((error) => broken.abort(error));
      },
      onFailed(why) {
        reason = why;
      },
    });
    broken.signal.throwIfAborted();
    if (exit === undefined) throw notRunning(unit, view);
    streams.release();
    const rest = setTimeout(() => {
      for (const output of Object.values(streams.outputs)) output.destroy();
    }, REST_MS);
    await passed;
    clearTimeout(rest);
    begin(response);
    await endWith(endOf(exit, reason), call, input);
  } finally {
    clearTimeout(begun);
    clearInterval(life);
  }
}

/** Only now: whoever asks for a service that does not run gets an error's status. */
export function begin(response: ServerResponse): void {
  if (response.headersSent) return;
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  response.flushHeaders();
}

/** The last that is said. */
export async function endWith(
  end: ExecOutput,
  { response, signal }: Call,
  input: CommandInput | undefined,
): Promise<void> {
  response.write(lineOf(end));
  // A connection that is closed while something comes may lose what was said last.
  const late = setTimeout(() => response.end(), PARTING_MS);
  await input?.drop(signal);
  clearTimeout(late);
  response.end();
}

function showLife(response: ServerResponse): void {
  const isOpen = response.headersSent && !response.writableEnded;
  if (isOpen && !response.writableNeedDrain) response.write("\n");
}

function execCommand(argv: readonly string[]): Parameters<LocalSupervisor["exec"]>[1] {
  return {
    path: argv[0] ?? "",
    argv,
    ignoreFailure: false,
    noEnvironmentExpansion: true,
    privileges: "default",
  };
}

async function passAll(
  { outputs }: CommandStreams,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const { stdout, stderr } = outputs;
  await Promise.allSettled([
    stdout && pass(stdout, "stdout", response, signal),
    stderr && pass(stderr, "stderr", response, signal),
  ]);
}

/** In pieces, each as soon as whoever asked has taken the one before. */
async function pass(
  output: Readable,
  stream: "stdout" | "stderr",
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  for await (const chunk of output as AsyncIterable<Buffer>) {
    begin(response);
    const line = lineOf({ type: "output", stream, data: chunk.toString("base64") });
    if (!response.write(line)) await once(response, "drain", { signal });
  }
}

/** Until no more comes. What the command does not read holds up who sends it; what it cannot read is dropped. */
export async function feed(
  input: AsyncIterable<ExecInput>,
  { input: stdin, resize }: CommandStreams,
  send: (signal: string) => void,
  signal: AbortSignal,
): Promise<void> {
  for await (const each of input) {
    if (each.type === "resize") resize(each);
    else if (each.type === "signal") send(each.signal);
    else if (stdin?.writable && !stdin.write(Buffer.from(each.data, "base64"))) {
      await once(stdin, "drain", { signal }).catch(() => signal.throwIfAborted());
    }
  }
  stdin?.end();
}

function lineOf(output: ExecOutput): string {
  return `${JSON.stringify(output)}\n`;
}

function endOf(exit: ProcessExit, reason: string | undefined): ExecOutput {
  const why = reason === undefined ? {} : { reason };
  if (exit.type === "exited") return { type: "end", code: exit.code, ...why };
  return { type: "end", signal: exit.signal };
}
