import { randomInt } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, isIP } from "node:net";
import { withTimeout } from "../store/deadline.js";
import { readMessages, writeMessage } from "./tcp-connection.js";
import { isResponseTo } from "./wire.js";

/** As in Docker. Clients ask again after 5 s. */
const TIMEOUT_MS = 4_000;
/**
 * A UDP socket takes further queries, one at a time, until it is this old. Opening one costs more
 * than a query, and a slow resolver exposes a port to guessing for longer than this.
 */
const REUSE_MS = 1_000;

/** One upstream resolver. Source ports and transaction IDs are random, so responses are hard to spoof. */
export class Upstream {
  readonly #host: string;
  readonly #port: number;
  readonly #idle: Channel[] = [];

  constructor(host: string, port: number) {
    this.#host = host;
    this.#port = port;
  }

  /** Returns the response to a well-formed query, under any ID, or undefined if there is none in time. */
  ask(query: Buffer, transport: "udp" | "tcp"): Promise<Buffer | undefined> {
    if (transport === "tcp") {
      const pending = withTimeout(TIMEOUT_MS, undefined, (signal) => this.#askTcp(query, signal));
      return pending.catch(() => undefined);
    }
    const channel = this.#idle.pop() ?? new Channel(this.#host, this.#port, this.#idle);
    return channel.ask(query);
  }

  async #askTcp(query: Buffer, signal: AbortSignal): Promise<Buffer | undefined> {
    const socket = connect({ host: this.#host, port: this.#port, signal });
    try {
      await once(socket, "connect", { signal });
      writeMessage(socket, query);
      for await (const response of readMessages(socket)) {
        if (isResponseTo(query, response)) return response;
      }
      return undefined;
    } finally {
      socket.destroy();
    }
  }
}

interface OpenQuery {
  readonly query: Buffer;
  readonly resolve: (response: Buffer | undefined) => void;
  readonly timeout: NodeJS.Timeout;
}

/** A connected UDP socket. It is in `idle` while it can take a query. */
class Channel {
  readonly #socket: Socket;
  readonly #idle: Channel[];
  readonly #expiry = setTimeout(() => this.#expire(), REUSE_MS).unref();
  #open: OpenQuery | undefined;
  #isConnected = false;
  #isExpired = false;

  constructor(host: string, port: number, idle: Channel[]) {
    this.#idle = idle;
    this.#socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4").unref();
    this.#socket.on("error", () => this.#fail());
    this.#socket.on("message", (message) => {
      if (this.#open !== undefined && isResponseTo(this.#open.query, message)) {
        this.#finish(message);
      }
    });
    this.#socket.on("connect", () => {
      this.#isConnected = true;
      this.#send();
    });
    this.#socket.connect(port, host);
  }

  ask(message: Buffer): Promise<Buffer | undefined> {
    const query = Buffer.from(message);
    query.writeUInt16BE(randomInt(65_536));
    return new Promise((resolve) => {
      this.#open = { query, resolve, timeout: setTimeout(() => this.#fail(), TIMEOUT_MS) };
      if (this.#isConnected) this.#send();
    });
  }

  #send(): void {
    if (this.#open !== undefined) this.#socket.send(this.#open.query);
  }

  #fail(): void {
    this.#expire();
    this.#finish(undefined);
  }

  #finish(response: Buffer | undefined): void {
    if (this.#open === undefined) return;
    const { resolve, timeout } = this.#open;
    this.#open = undefined;
    clearTimeout(timeout);
    if (this.#isExpired) this.#socket.close();
    else this.#idle.push(this);
    resolve(response);
  }

  #expire(): void {
    if (this.#isExpired) return;
    this.#isExpired = true;
    clearTimeout(this.#expiry);
    if (this.#open !== undefined) return;
    this.#idle.splice(this.#idle.indexOf(this), 1);
    this.#socket.close();
  }
}
