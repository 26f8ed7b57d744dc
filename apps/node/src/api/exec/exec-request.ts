import type { IncomingMessage } from "node:http";
import { constants } from "node:os";
import { StringDecoder } from "node:string_decoder";
import type { PostExec, RawExecInput } from "@flotilla/client";
import { decodeExecFrames } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { chunksOf } from "@flotilla/internal/node";
import * as v from "valibot";
import { NodeError } from "../../errors.js";
import { toNodeError } from "../../job-error.js";
import { checked } from "../checked.js";
import { splitUpload } from "../job-stream.js";
import { inTime, readJson } from "../router.js";
import { formOf } from "./exec-response.js";

/** An exec request: the command and, optionally, its streamed input. */
export interface ExecRequest {
  readonly command: PostExec;
  readonly input?: CommandInput;
}

/** Maximum length of an input line, in characters. */
const LINE_MAX = 4 * 1024 * 1024;

/** The kernel's numbers of rows and columns have 16 bits. */
const Extent = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(0xffff));
const SIZE = { rows: Extent, columns: Extent };

/** The `terminal` field of a request. */
export const TerminalSchema: v.GenericSchema<NonNullable<PostExec["terminal"]>> = v.strictObject({
  ...SIZE,
  kind: v.exactOptional(v.string()),
});

const Text = v.pipe(v.string(), v.excludes("\0", "a value contains a NUL character"));

const CommandSchema = v.strictObject({
  argv: v.pipe(v.array(v.string()), v.minLength(1, "argv: a program is required")),
  machine: v.exactOptional(v.string()),
  terminal: v.exactOptional(TerminalSchema),
  user: v.exactOptional(Text),
  environment: v.exactOptional(
    v.record(v.pipe(Text, v.regex(/^[^=]+$/, "environment: invalid variable name")), Text),
  ),
  workingDirectory: v.exactOptional(
    v.pipe(Text, v.startsWith("/", "the working directory must be an absolute path")),
  ),
});

/** Decoding skips invalid characters, which the length shows. A pattern would be much slower. */
const Base64 = v.pipe(
  v.string(),
  v.rawTransform(({ dataset: { value }, addIssue }) => {
    const bytes = Buffer.from(value, "base64");
    const isValid = value.length % 4 === 0 && bytes.length === Buffer.byteLength(value, "base64");
    if (!isValid) addIssue({ message: "data: invalid base64" });
    return bytes;
  }),
);

const InputSchema = v.variant("type", [
  v.strictObject({ type: v.literal("input"), data: Base64 }),
  v.strictObject({ type: v.literal("resize"), ...SIZE }),
  v.strictObject({ type: v.literal("signal"), signal: v.picklist(Object.keys(constants.signals)) }),
]);

/**
 * Reads the command from a JSON body, or from the first line of an NDJSON body that continues while
 * the command runs.
 */
export async function readExecRequest(request: IncomingMessage): Promise<ExecRequest> {
  const isStreamed = /^application\/x-ndjson\b/.test(request.headers["content-type"] ?? "");
  if (!isStreamed) return { command: checked(CommandSchema, await readJson(request)) };
  const reading = splitUpload(request, chunksOf);
  const { head, upload } = await inTime(request, reading).catch((error: unknown) => {
    throw toNodeError(error);
  });
  const messages = formOf(request) === "frames" ? decodeExecFrames(upload) : linesOf(upload);
  return { command: checked(CommandSchema, head), input: new CommandInput(messages) };
}

/** Reads lines of JSON as the input of a command that runs already. The first line is skipped. */
export async function readInput(request: IncomingMessage): Promise<CommandInput> {
  const { upload } = await inTime(request, splitUpload(request));
  return new CommandInput(linesOf(upload));
}

/** The input that a client streams to a running command. */
export class CommandInput implements AsyncIterable<RawExecInput> {
  readonly #messages: AsyncIterable<unknown>;
  #failure: NodeError | undefined;

  constructor(messages: AsyncIterable<unknown>) {
    this.#messages = messages;
  }

  /** The error that ended reading, if any. */
  get failure(): NodeError | undefined {
    return this.#failure;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<RawExecInput> {
    try {
      for await (const message of this.#messages) {
        yield isRawData(message) ? message : checked(InputSchema, message);
      }
    } catch (error) {
      const message = `cannot read the command's input: ${messageOf(error)}`;
      this.#failure = new NodeError("bad-request", message, { cause: error });
      throw this.#failure;
    }
  }
}

function isRawData(message: unknown): message is RawExecInput {
  const { type, data } = Object(message) as { type?: unknown; data?: unknown };
  return type === "input" && data instanceof Uint8Array;
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  const decoder = new StringDecoder();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = decoder.write(chunk).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (rest.length > LINE_MAX) {
      throw new NodeError("bad-request", `a line is longer than ${LINE_MAX} characters`);
    }
    for (const line of lines) if (line.trim() !== "") yield parse(line);
  }
  if (rest.trim() !== "") yield parse(rest);
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw new NodeError("bad-request", "a line is not JSON", { cause: error });
  }
}
