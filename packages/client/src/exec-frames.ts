import type { ExecInput, ExecOutput } from "./api/exec.js";

/**
 * The media type of the binary form of `exec`. A frame is one byte for its kind, the length of its
 * payload in four bytes (big-endian), and the payload. Kinds 0 to 2 carry bytes of the standard
 * stream with that number. Kind 3 carries any other message as JSON, or nothing as a keepalive.
 */
export const EXEC_FRAMES = "application/vnd.flotilla.exec-frames";

/** An {@link ExecInput} with bytes in place of base64. */
export type RawExecInput =
  Exclude<ExecInput, { type: "input" }> | { readonly type: "input"; readonly data: Uint8Array };

/** An {@link ExecOutput} with bytes in place of base64. */
export type RawExecOutput =
  | Exclude<ExecOutput, { type: "output" }>
  | { readonly type: "output"; readonly stream: "stdout" | "stderr"; readonly data: Uint8Array };

const HEADER_BYTES = 5;
const KINDS = { stdin: 0, stdout: 1, stderr: 2, json: 3 } as const;
/** Only JSON is buffered, so only its length is limited. */
const JSON_BYTES_MAX = 1024 * 1024;

/**
 * Returns the pieces to send for a message, or for a keepalive if there is none. As frames, they
 * share the memory of the message's data.
 *
 * @example
 * ```ts
 * for (const piece of encodeExecMessage({ type: "end", code: 0 }, "frames")) response.write(piece);
 * ```
 */
export function encodeExecMessage(
  message: RawExecInput | RawExecOutput | undefined,
  form: "frames" | "lines",
): Uint8Array[] {
  if (form === "lines") return [Buffer.from(`${message === undefined ? "" : jsonOf(message)}\n`)];
  if (message === undefined) return [headerOf(KINDS.json, 0)];
  if (message.type === "input") return frameOf(KINDS.stdin, message.data);
  if (message.type === "output") return frameOf(KINDS[message.stream], message.data);
  return frameOf(KINDS.json, Buffer.from(jsonOf(message)));
}

function jsonOf(message: RawExecInput | RawExecOutput): string {
  if (!("data" in message)) return JSON.stringify(message);
  const { data, ...rest } = message;
  const base64 = Buffer.from(data.buffer, data.byteOffset, data.length).toString("base64");
  // JSON.stringify would search the base64 for characters to escape, which takes longer than encoding.
  return `${JSON.stringify(rest).slice(0, -1)},"data":"${base64}"}`;
}

function frameOf(kind: number, payload: Uint8Array): Uint8Array[] {
  return [headerOf(kind, payload.length), payload];
}

function headerOf(kind: number, length: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt8(kind, 0);
  header.writeUInt32BE(length, 1);
  return header;
}

/**
 * Yields the messages in a stream of {@link EXEC_FRAMES}, without validating those in JSON. Bytes are
 * passed on as they arrive, so a frame may yield several messages. Throws if a frame is malformed or
 * incomplete.
 *
 * @example
 * ```ts
 * for await (const message of decodeExecFrames(response)) console.log(message);
 * ```
 */
export async function* decodeExecFrames(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<unknown> {
  /** The kind of the payload that is being read. Undefined while a header is. */
  let kind: number | undefined;
  let missing = HEADER_BYTES;
  let pieces: Uint8Array[] = [];
  for await (const chunk of chunks) {
    for (let offset = 0; offset < chunk.length;) {
      const data = chunk.subarray(offset, offset + missing);
      offset += data.length;
      missing -= data.length;
      if (kind === undefined || kind === KINDS.json) pieces.push(data);
      else if (kind === KINDS.stdin) yield { type: "input", data };
      else yield { type: "output", stream: kind === KINDS.stdout ? "stdout" : "stderr", data };
      if (missing > 0) continue;
      const whole = Buffer.concat(pieces);
      pieces = [];
      if (kind === KINDS.json) yield JSON.parse(whole.toString());
      const payload = kind === undefined ? parseHeader(whole) : undefined;
      kind = payload?.kind;
      missing = payload?.length ?? HEADER_BYTES;
    }
  }
  if (kind !== undefined || pieces.length > 0) throw new Error("the last frame is incomplete");
}

/** Returns nothing for a frame without a payload. */
function parseHeader(header: Buffer): { kind: number; length: number } | undefined {
  const [kind, length] = [header.readUInt8(0), header.readUInt32BE(1)];
  if (kind > KINDS.json) throw new Error(`a frame has the unknown kind ${kind}`);
  if (kind === KINDS.json && length > JSON_BYTES_MAX) {
    throw new Error("a frame has more than 1 MiB of JSON");
  }
  return length === 0 ? undefined : { kind, length };
}
