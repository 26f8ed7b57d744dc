import { once } from "node:events";
import { PassThrough, type Readable } from "node:stream";
import type { RawData, WebSocket } from "ws";
import type { ShellRefusal, ShellRequest } from "../shell-protocol.js";
import type { OpenExec } from "./exec-call.js";

/** The time in which the page must send its request, in milliseconds. */
const REQUEST_MS = 10_000;
/** A page that has not answered a ping by the next one is gone, as a phone without signal is. */
const PING_MS = 30_000;
/** The most output that the page may have left to process. A browser cannot pause a WebSocket. */
const WINDOW_BYTES = 128 * 1024;
/** The most input messages that wait for a command that does not read. */
const WAITING_INPUT_MAX = 256;

/** Runs the command that a page asks for, and relays its input and output until either side ends. */
export function relayShell(page: WebSocket, openExec: OpenExec): void {
  const relay = new ShellRelay(page, openExec);
  page.on("message", (data) => relay.receive(data));
  // The socket closes after each error.
  page.on("error", () => {});
  page.once("close", () => relay.stop());
}

class ShellRelay {
  readonly #page: WebSocket;
  readonly #openExec: OpenExec;
  readonly #stopped = new AbortController();
  readonly #input = new PassThrough({
    objectMode: true,
    readableHighWaterMark: 1,
    writableHighWaterMark: WAITING_INPUT_MAX,
  });
  readonly #requestTimer: NodeJS.Timeout;
  readonly #pingTimer: NodeJS.Timeout;
  #hasRequest = false;
  #awaitsPong = false;
  #output: Readable | undefined;
  #unprocessedBytes = 0;

  constructor(page: WebSocket, openExec: OpenExec) {
    this.#page = page;
    this.#openExec = openExec;
    this.#requestTimer = setTimeout(() => page.terminate(), REQUEST_MS);
    this.#pingTimer = setInterval(() => this.#ping(), PING_MS);
    page.on("pong", () => {
      this.#awaitsPong = false;
    });
  }

  receive(data: RawData): void {
    if (this.#stopped.signal.aborted) return;
    const message = parseObject(data);
    if (message === undefined) {
      this.#refuse({ status: 400, message: "a message is not a JSON object" });
    } else if (!this.#hasRequest) {
      this.#hasRequest = true;
      clearTimeout(this.#requestTimer);
      this.#run(message).catch((error: unknown) => this.#refuse(refusalOf(error)));
    } else if (message["type"] === "processed") {
      this.#unprocessedBytes -= Number(message["bytes"]) || 0;
      this.#regulate();
    } else if (!this.#input.write(message)) {
      const hint = "copy large files with flotilla compose cp";
      this.#refuse({ status: 413, message: "the command does not read its input", hint });
    }
  }

  /** Ends the command and the socket. */
  stop(): void {
    clearTimeout(this.#requestTimer);
    clearInterval(this.#pingTimer);
    this.#stopped.abort();
    this.#input.end();
    this.#output?.destroy();
    this.#page.close();
  }

  async #run(request: Partial<Record<keyof ShellRequest, unknown>>): Promise<void> {
    const { token, unit, command } = request;
    if (typeof token !== "string" || !/^[\w-]+$/.test(token) || typeof unit !== "string") {
      return this.#refuse({ status: 400, message: "the first message needs a token and a unit" });
    }
    const { signal } = this.#stopped;
    const path = `/flotilla/v1/units/${encodeURIComponent(unit)}/exec`;
    const following = this.#input.iterator({ destroyOnReturn: false });
    const output = await this.#openExec({ token, path, body: command ?? {}, following, signal });

    this.#output = output;
    output.on("data", (chunk: Buffer) => {
      this.#unprocessedBytes += chunk.length;
      this.#page.send(chunk, () => this.#regulate());
      this.#regulate();
    });
    // The page detects a response that was cut off, because its last line is missing.
    await once(output, "close", { signal }).catch(() => undefined);
    this.stop();
  }

  /** Pauses the command's output while the page or the network lags behind. */
  #regulate(): void {
    const backlog = Math.max(this.#unprocessedBytes, this.#page.bufferedAmount);
    if (backlog >= WINDOW_BYTES) this.#output?.pause();
    else this.#output?.resume();
  }

  #ping(): void {
    if (this.#awaitsPong) this.#page.terminate();
    else this.#page.ping();
    this.#awaitsPong = true;
  }

  #refuse(refusal: ShellRefusal): void {
    if (!this.#stopped.signal.aborted) this.#page.send(JSON.stringify(refusal));
    this.stop();
  }
}

function parseObject(data: RawData): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(String(data));
    return typeof value === "object" && value !== null ? { ...value } : undefined;
  } catch {
    return undefined;
  }
}

function refusalOf(error: unknown): ShellRefusal {
  const { status = 502, message = String(error), hint } = Object(error) as Partial<ShellRefusal>;
  return { status, message, hint };
}
