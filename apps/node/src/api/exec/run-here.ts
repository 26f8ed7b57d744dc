import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { Readable } from "node:stream";
import type { ExecInput, ExecOutput } from "@flotilla/client";
import { anySignal } from "@flotilla/internal";
import type { LocalSupervisor, ProcessExit } from "@flotilla/supervisor";
import type { ClusterView } from "../../state/cluster-view.js";
import type { Call } from "../router.js";
import { unitName } from "../unit-routes.js";
import type { CommandInput, ExecRequest } from "./exec-request.js";
import { notRunning, refusePod, requireContainer } from "./not-running.js";
import { type CommandStreams, openStreams } from "./streams.js";

/**
 * The supervisor that runs commands, and the directory for their pipes, which no other user may
 * write to.
 */
export interface CommandHost {
  readonly view: ClusterView;
  readonly supervisor: Pick<LocalSupervisor, "exec">;
  readonly directory: string;
}

/**
 * Milliseconds of setup after which the response begins. Until then the command can still be
 * refused with an error status.
 */
const BEGUN_MS = 2_000;
/** Milliseconds to wait for output from background processes after the command exits. */
const REST_MS = 500;
/** Milliseconds that a client whose input is open gets to notice that the command has ended. */
const LINGER_MS = 1_000;
/** The same for a client that is still sending. */
const SENDING_LINGER_MS = 10_000;
/**
 * Interval of the keepalive line, in milliseconds. It detects a disconnected client even while its
 * input is blocked.
 */
const SIGN_OF_LIFE_MS = 5_000;

/** Runs a command in a local service's sandbox, and streams its output and exit status. */
export async function runHere(
  call: Call,
  { command, input }: ExecRequest,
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
      signal: anySignal([signal, broken.signal]),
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

/**
 * Sends the response headers. Call it late, so that a service that is not running still gets an
 * error status.
 */
export function begin(response: ServerResponse): void {
  if (response.headersSent) return;
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  response.flushHeaders();
}

/** Sends the final message and ends the response. */
export async function endWith(
  end: ExecOutput,
  { request: { socket }, response, signal }: Call,
  input: CommandInput | undefined,
): Promise<void> {
  response.write(lineOf(end));
  // Closing a connection with unread input may discard the last output.
  const { bytesRead } = socket;
  const idle = setTimeout(() => socket.bytesRead === bytesRead && response.end(), LINGER_MS);
  const late = setTimeout(() => response.end(), SENDING_LINGER_MS);
  await input?.drop(signal);
  clearTimeout(idle);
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

/** Streams output in chunks, with backpressure from the client. */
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

/**
 * Forwards input until it ends. A command that does not read blocks the sender; input for a closed
 * stdin is dropped.
 */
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
