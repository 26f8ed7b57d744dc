import type { IncomingMessage } from "node:http";
import { setImmediate } from "node:timers/promises";
import { chunksOf } from "@flotilla/internal/node";
import type { ExecOutput } from "./api/exec.js";
import { SILENCE_MS } from "./api/heartbeat.js";
import type { Request } from "./connection.js";
import {
  decodeExecFrames,
  EXEC_FRAMES,
  encodeExecMessage,
  type RawExecInput,
  type RawExecOutput,
} from "./exec-frames.js";
import { readChunks, readLines } from "./lines.js";

/** The input in one line of JSON. Nodes without frames refuse lines above 1 MiB. */
const LINE_DATA_BYTES = 48 * 1024;

/**
 * Starts a command, and returns its output up to the `end` message. It asks for binary frames, and
 * uses lines of JSON with a node that has none. `open` sends the request with the given fields.
 *
 * @example
 * ```ts
 * const output = await openExec((fields) => connection.open({ method: "POST", path, body, ...fields }));
 * ```
 */
export async function openExec(
  open: (fields: Pick<Request, "headers" | "upload" | "isBulk">) => Promise<IncomingMessage>,
  input?: AsyncIterable<RawExecInput>,
): Promise<AsyncGenerator<RawExecOutput>> {
  async function* upload(messages: AsyncIterable<RawExecInput>): AsyncGenerator<Uint8Array> {
    // The input takes the form that the response has.
    const form = formOf(await opened);
    for await (const message of messages) {
      for (const part of form === "lines" ? split(message) : [message]) {
        yield* encodeExecMessage(part, form);
      }
      // Input that is always ready would otherwise keep the event loop from reading the response.
      await setImmediate();
    }
  }
  const opened: Promise<IncomingMessage> = open({
    headers: { accept: EXEC_FRAMES, ...(input && { "content-type": "application/x-ndjson" }) },
    isBulk: true,
    upload: input && upload(input),
  });
  return outputOf(await opened, input && { silenceMs: SILENCE_MS });
}

function formOf({ headers }: IncomingMessage): "frames" | "lines" {
  return headers["content-type"] === EXEC_FRAMES ? "frames" : "lines";
}

function* split(message: RawExecInput): Generator<RawExecInput> {
  if (message.type !== "input") return yield message;
  for (let start = 0; start < message.data.length; start += LINE_DATA_BYTES) {
    yield { type: "input", data: message.data.subarray(start, start + LINE_DATA_BYTES) };
  }
}

async function* outputOf(
  response: IncomingMessage,
  limits: { readonly silenceMs: number } | undefined,
): AsyncGenerator<RawExecOutput> {
  const messages =
    formOf(response) === "frames"
      ? (decodeExecFrames(
          readChunks(response, chunksOf(response), limits?.silenceMs),
        ) as AsyncIterable<RawExecOutput>)
      : decodeLines(readLines(response, limits));
  for await (const message of messages) {
    yield message;
    // Nothing follows the end, even if the input is still open.
    if (message.type === "end") return;
  }
}

async function* decodeLines(lines: AsyncIterable<string>): AsyncGenerator<RawExecOutput> {
  for await (const line of lines) {
    if (line === "") continue;
    const message = JSON.parse(line) as ExecOutput;
    yield message.type === "output"
      ? { ...message, data: Buffer.from(message.data, "base64") }
      : message;
  }
}
