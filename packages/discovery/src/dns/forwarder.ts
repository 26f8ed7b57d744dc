import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { BlockList, connect, isIP, isIPv6 } from "node:net";
import { DiscoveryError } from "../errors.js";
import { withTimeout } from "../store/deadline.js";
import { NOTIMP, REFUSED, rcodeOf, SERVFAIL } from "./rcode.js";
import { readMessages, writeMessage } from "./tcp-connection.js";

const DNS_PORT = 53;
const TIMEOUT_MS = 2_000;
/** How long a resolver that did not answer is tried last. */
const DEMOTION_MS = 30_000;
/** These response codes say nothing about the name, so the next resolver is tried. */
const FAILURES: ReadonlySet<number> = new Set([SERVFAIL, NOTIMP, REFUSED]);
const HEADER_BYTES = 12;
/** The size of the transaction ID at the start of a message. */
const ID_BYTES = 2;
/** The most queries in flight. Further ones are not forwarded. */
const WAITING_MAX = 1_000;

/** The clients whose queries are forwarded. An open resolver could be abused for attacks. */
const PRIVATE = new BlockList();
for (const [network, prefix, family] of [
  ["10.0.0.0", 8, "ipv4"],
  ["100.64.0.0", 10, "ipv4"],
  ["127.0.0.0", 8, "ipv4"],
  ["169.254.0.0", 16, "ipv4"],
  ["172.16.0.0", 12, "ipv4"],
  ["192.168.0.0", 16, "ipv4"],
  ["::1", 128, "ipv6"],
  ["fc00::", 7, "ipv6"],
  ["fe80::", 10, "ipv6"],
] as const) {
  PRIVATE.addSubnet(network, prefix, family);
}

interface Server {
  readonly host: string;
  readonly port: number;
  /** The resolver is tried last until this time. A firewall may block only one transport. */
  readonly demotedUntilMs: Record<"udp" | "tcp", number>;
}

/** Forwards queries to upstream resolvers, trying each in turn until one answers. */
export class Forwarder {
  readonly #servers: readonly Server[];
  readonly #nowMs: () => number;
  /**
   * The queries in flight, by question. Identical queries share one upstream request. This also
   * stops forwarding loops: a query that comes back waits for itself, and times out.
   */
  readonly #inFlight = new Map<string, Promise<Buffer | undefined>>();

  /**
   * Accepts addresses such as `1.1.1.1`, `10.0.0.9:5353` and `[fd00::1]:53`. Throws
   * "invalid-argument" for anything else.
   */
  constructor(servers: readonly string[], nowMs: () => number = () => performance.now()) {
    this.#servers = servers.map(parseServer);
    this.#nowMs = nowMs;
  }

  /** Returns true if queries from this address are forwarded. */
  serves(client: string): boolean {
    if (this.#servers.length === 0) return false;
    const address = client.replace(/^::ffff:/, "");
    return PRIVATE.check(address, isIPv6(address) ? "ipv6" : "ipv4");
  }

  /**
   * Returns the first useful response, in a buffer that the caller owns. If every resolver fails,
   * returns one of their failures, or undefined if none responded.
   */
  async ask(message: Buffer, transport: "udp" | "tcp"): Promise<Buffer | undefined> {
    const question = `${transport} ${message.toString("latin1", ID_BYTES)}`;
    let pending = this.#inFlight.get(question);
    if (pending === undefined) {
      if (this.#inFlight.size >= WAITING_MAX) return undefined;
      pending = this.#queryAll(message, transport).finally(() => this.#inFlight.delete(question));
      this.#inFlight.set(question, pending);
    }
    const answer = await pending;
    return answer === undefined
      ? undefined
      : Buffer.concat([message.subarray(0, ID_BYTES), answer.subarray(ID_BYTES)]);
  }

  async #queryAll(message: Buffer, transport: "udp" | "tcp"): Promise<Buffer | undefined> {
    const ask = transport === "udp" ? queryUdp : queryTcp;
    const nowMs = this.#nowMs();
    const rank = (server: Server): number => Number(server.demotedUntilMs[transport] > nowMs);
    let failure: Buffer | undefined;
    for (const server of this.#servers.toSorted((a, b) => rank(a) - rank(b))) {
      const pending = withTimeout(TIMEOUT_MS, undefined, (signal) => ask(message, server, signal));
      const answer = await pending.catch(() => undefined);
      server.demotedUntilMs[transport] = answer === undefined ? this.#nowMs() + DEMOTION_MS : 0;
      if (answer === undefined) continue;
      if (!FAILURES.has(rcodeOf(answer))) return answer;
      // SERVFAIL says more than another resolver's refusal: the client should retry later.
      if (failure === undefined || rcodeOf(answer) === SERVFAIL) failure = answer;
    }
    return failure;
  }
}

function parseServer(text: string): Server {
  const [, host = text, port = String(DNS_PORT)] =
    /^\[?([^\]]*?)\]?:(\d+)$/.exec(isIP(text) === 0 ? text : "") ?? [];
  if (isIP(host) !== 0 && Number(port) > 0 && Number(port) < 65_536) {
    return { host, port: Number(port), demotedUntilMs: { udp: 0, tcp: 0 } };
  }
  const what = `Invalid upstream resolver "${text}": expected IP or IP:PORT.`;
  throw new DiscoveryError("invalid-argument", what);
}

function isResponseTo(query: Buffer, message: Buffer): boolean {
  if (message.length < HEADER_BYTES) return false;
  const isResponse = message.readUInt8(ID_BYTES) >= 0x80;
  return isResponse && message.readUInt16BE() === query.readUInt16BE();
}

/** Uses a random source port and transaction ID, so that responses are hard to spoof. */
async function queryUdp(
  message: Buffer,
  { host, port }: Server,
  signal: AbortSignal,
): Promise<Buffer> {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  try {
    socket.connect(port, host);
    await once(socket, "connect", { signal });
    const asked = Buffer.from(message);
    asked.writeUInt16BE(randomInt(65_536));
    socket.send(asked);
    for (;;) {
      const [answer] = (await once(socket, "message", { signal })) as [Buffer];
      if (isResponseTo(asked, answer)) return answer;
    }
  } finally {
    socket.close();
  }
}

async function queryTcp(
  message: Buffer,
  { host, port }: Server,
  signal: AbortSignal,
): Promise<Buffer> {
  const socket = connect({ host, port, signal });
  try {
    await once(socket, "connect", { signal });
    writeMessage(socket, message);
    for await (const answer of readMessages(socket)) {
      if (isResponseTo(message, answer)) return answer;
    }
    throw new Error("the resolver closed the connection");
  } finally {
    socket.destroy();
  }
}
