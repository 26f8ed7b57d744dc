import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { constants } from "node:os";
import type { ExecInput, PostExec } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { NodeError } from "../../errors.js";
import { checked } from "../checked.js";
import { noteOutcome } from "../observed-request.js";
import { inTime, readJson } from "../router.js";

/** An exec request: the command and, optionally, its streamed input. */
export interface ExecRequest {
  readonly command: PostExec;
  readonly input?: CommandInput;
}

/** Maximum length of an input line, in characters. */
const LINE_MAX = 1024 * 1024;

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

const InputSchema = v.variant("type", [
  v.strictObject({ type: v.literal("input"), data: v.pipe(v.string(), v.base64()) }),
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
  const lines = linesOf(request);
  const { value } = await inTime(request, lines.next());
  noteOutcome(request, { body: value });
  return { command: checked(CommandSchema, value), input: new CommandInput(request, lines) };
}

/** Reads lines of JSON as the input of a command that runs already. The first line is skipped. */
export async function readInput(request: IncomingMessage): Promise<CommandInput> {
  const lines = linesOf(request);
  await inTime(request, lines.next());
  return new CommandInput(request, lines);
}

/** The input that a client streams to a running command. */
export class CommandInput implements AsyncIterable<ExecInput> {
  readonly #request: IncomingMessage;
  readonly #lines: AsyncIterable<unknown>;
  #failure: NodeError | undefined;

  constructor(request: IncomingMessage, lines: AsyncIterable<unknown>) {
    this.#request = request;
    this.#lines = lines;
  }

  /** The error that ended reading, if any. */
  get failure(): NodeError | undefined {
    return this.#failure;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ExecInput> {
    try {
      for await (const line of this.#lines) yield checked(InputSchema, line);
    } catch (error) {
      const message = `cannot read the command's input: ${messageOf(error)}`;
      this.#failure = new NodeError("bad-request", message, { cause: error });
      throw this.#failure;
    }
  }

  /** Discards the remaining input. Resolves when it ends or `signal` aborts. */
  async drop(signal: AbortSignal): Promise<void> {
    // Invalid input and a disconnected client no longer matter.
    const ignore = (): void => {};
    await (async () => {
      for await (const _ of this.#lines);
    })().catch(ignore);
    if (this.#request.readableEnded) return;
    await once(this.#request.resume(), "end", { signal }).catch(ignore);
  }
}

async function* linesOf(request: IncomingMessage): AsyncGenerator<unknown> {
  let rest = "";
  // Keep the connection open: the response uses it too.
  const chunks = request.setEncoding("utf8").iterator({ destroyOnReturn: false });
  for await (const chunk of chunks as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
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
