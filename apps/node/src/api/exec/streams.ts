import type { Writable } from "node:stream";
import type { PostExec, RawExecInput, RawExecOutput, TerminalSize } from "@flotilla/client";
import {
  openPseudoTerminal,
  openStandardPipes,
  type PseudoTerminalOptions,
} from "@flotilla/container";
import { freeChunk, writeChunk } from "@flotilla/internal/node";
import type { ExecOptions } from "@flotilla/supervisor";

/** The daemon's side of a command's standard streams. */
export interface CommandStreams extends Disposable {
  /** The command's side of the streams. */
  readonly given: Pick<ExecOptions, "stdin" | "stdout" | "stderr" | "terminal">;
  /** A chunk is valid until the next one is requested. */
  readonly outputs: Readonly<Partial<Record<"stdout" | "stderr", AsyncIterable<Buffer>>>>;
  readonly input: Writable;
  resize(size: TerminalSize): void;
  /** Call this once the command has opened its side, or never will. */
  release(): void;
  /** Ends the outputs after what has been written so far. */
  finish(): void;
}

type StreamsRequest = Pick<PostExec, "terminal"> & Pick<PseudoTerminalOptions, "containerPid">;

/**
 * Opens a pseudo-terminal if one was requested, otherwise pipes with paths in `directory`. `send`
 * delivers the terminal signals that the kernel does not.
 */
export function openStreams(
  { terminal, containerPid }: StreamsRequest,
  hasInput: boolean,
  directory: string,
  send: (signal: string) => void,
): Promise<CommandStreams> {
  return terminal === undefined
    ? openPipes(hasInput, directory)
    : openTerminal(terminal, { containerPid, onWithheld: send });
}

async function openTerminal(
  { kind = "xterm", ...size }: NonNullable<PostExec["terminal"]>,
  options: PseudoTerminalOptions,
): Promise<CommandStreams> {
  const terminal = await openPseudoTerminal(size, options);
  return {
    given: { terminal: { path: terminal.path, kind } },
    outputs: { stdout: terminal.output },
    input: terminal.input,
    resize: (changed) => terminal.resize(changed),
    release: () => {},
    finish: () => terminal.finish(),
    [Symbol.dispose]: () => terminal[Symbol.dispose](),
  };
}

async function openPipes(hasInput: boolean, directory: string): Promise<CommandStreams> {
  const pipes = await openStandardPipes(directory);
  const { stdin, ...outputPaths } = pipes.paths;
  return {
    given: { ...outputPaths, ...(hasInput && { stdin }) },
    outputs: { stdout: pipes.stdout, stderr: pipes.stderr },
    input: pipes.stdin,
    resize: () => {},
    release: () => pipes.release(),
    finish: () => pipes.finish(),
    [Symbol.dispose]: () => pipes[Symbol.dispose](),
  };
}

/** Passes both outputs to `send` until they end. The command is blocked while `send` is. */
export async function forwardOutput(
  { outputs }: CommandStreams,
  send: (output: Extract<RawExecOutput, { type: "output" }>) => Promise<void> | void,
): Promise<void> {
  async function forward(stream: "stdout" | "stderr"): Promise<void> {
    for await (const data of outputs[stream] ?? []) await send({ type: "output", stream, data });
  }
  await Promise.all([forward("stdout"), forward("stderr")]);
}

/**
 * Forwards input until it ends. A command that does not read blocks the sender; input for a closed
 * stdin is dropped.
 */
export async function forwardInput(
  input: AsyncIterable<RawExecInput>,
  { input: stdin, resize }: CommandStreams,
  send: (signal: string) => void,
): Promise<void> {
  const dropped = (): void => {};
  for await (const each of input) {
    if (each.type === "resize") resize(each);
    else if (each.type === "signal") send(each.signal);
    else await writeChunk(stdin, each.data).then(() => freeChunk(each.data), dropped);
  }
  stdin.end();
}
