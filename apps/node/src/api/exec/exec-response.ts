import type { IncomingMessage, ServerResponse } from "node:http";
import type { RawExecOutput } from "@flotilla/client";
import { EXEC_FRAMES, encodeExecMessage } from "@flotilla/client/internal";
import { writeChunk } from "@flotilla/internal/node";
import { keepAlive } from "../heartbeat.js";
import { letClientClose } from "../lingering-close.js";
import type { Call } from "../router.js";

/** Returns the form of a command's input and output: binary frames if the client accepts them. */
export function formOf({ headers }: IncomingMessage): "frames" | "lines" {
  return headers.accept?.includes(EXEC_FRAMES) ? "frames" : "lines";
}

/** Sends a command's output to the client. */
export class ExecResponse implements Disposable {
  readonly #response: ServerResponse;
  readonly #form: "frames" | "lines";
  readonly #heartbeats: Disposable | undefined;
  #sentBytes = 0;

  constructor({ request, response }: Call, { hasInput }: { readonly hasInput: boolean }) {
    this.#response = response;
    this.#form = formOf(request);
    // They detect a disconnected client even while its input is blocked.
    if (hasInput) this.#heartbeats = keepAlive(response, { beat: () => this.#write(undefined) });
  }

  /** The bytes of output sent so far. */
  get sentBytes(): number {
    return this.#sentBytes;
  }

  /** Whether output waits for the client to read. */
  get isBlocked(): boolean {
    return this.#response.writableLength > 0;
  }

  /** Sends the headers. Call it late, so that a service that is not running gets an error status. */
  begin(): void {
    if (this.#response.headersSent) return;
    letClientClose(this.#response);
    const type = this.#form === "frames" ? EXEC_FRAMES : "application/x-ndjson";
    this.#response.writeHead(200, { "content-type": type, connection: "close" }).flushHeaders();
  }

  /** Resolves once the message's memory may be reused. Rejects if the client has gone. */
  async send(message: RawExecOutput): Promise<void> {
    this.begin();
    const pieces = encodeExecMessage(message, this.#form);
    const last = pieces.pop()!;
    for (const piece of pieces) this.#response.write(piece);
    this.#sentBytes += last.length;
    await writeChunk(this.#response, last);
  }

  /** Sends the last message and ends the response. */
  end(message: Extract<RawExecOutput, { type: "end" }>): void {
    this.#write(message);
    this.#response.end();
  }

  [Symbol.dispose](): void {
    this.#heartbeats?.[Symbol.dispose]();
  }

  #write(message: RawExecOutput | undefined): void {
    this.begin();
    for (const piece of encodeExecMessage(message, this.#form)) this.#response.write(piece);
  }
}
