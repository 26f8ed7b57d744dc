import { BlockList, isIP, isIPv6 } from "node:net";
import { DiscoveryError } from "../errors.js";
import { NOTIMP, REFUSED, rcodeOf, SERVFAIL } from "./rcode.js";
import { Upstream } from "./upstream.js";
import { ID_BYTES, withIdOf } from "./wire.js";

const DNS_PORT = 53;
/** If a resolver is silent for this long, the next is asked too. */
const NEXT_MS = 2_000;
/** How long a resolver that did not answer is tried last. */
const DEMOTION_MS = 30_000;
/** These response codes say nothing about the name, so the next resolver is tried. */
const FAILURES: ReadonlySet<number> = new Set([SERVFAIL, NOTIMP, REFUSED]);
/** The most queries in flight. Further ones are not forwarded. */
const WAITING_MAX = 8_192;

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
  readonly upstream: Upstream;
  /** The resolver is tried last until this time. A firewall may block only one transport. */
  readonly demotedUntilMs: Record<"udp" | "tcp", number>;
}

/** Forwards queries to upstream resolvers, trying each in turn until one answers. */
export class Forwarder {
  /** The number of queries that were not forwarded, because too many were in flight. */
  dropped = 0;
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
      if (this.#inFlight.size >= WAITING_MAX) {
        this.dropped++;
        return undefined;
      }
      pending = this.#queryAll(message, transport).finally(() => this.#inFlight.delete(question));
      this.#inFlight.set(question, pending);
    }
    const answer = await pending;
    return answer && withIdOf(message, answer);
  }

  #queryAll(message: Buffer, transport: "udp" | "tcp"): Promise<Buffer | undefined> {
    const nowMs = this.#nowMs();
    const rank = (server: Server): number => Number(server.demotedUntilMs[transport] > nowMs);
    return this.#queryInTurn(
      this.#servers.toSorted((a, b) => rank(a) - rank(b)),
      message,
      transport,
    );
  }

  /** Asks the first server, and the others if it fails or is slow. A slow one may still answer first. */
  async #queryInTurn(
    [server, ...others]: readonly Server[],
    message: Buffer,
    transport: "udp" | "tcp",
  ): Promise<Buffer | undefined> {
    if (server === undefined) return undefined;
    const first = server.upstream.ask(message, transport);
    const timely = await (others.length === 0 ? first : within(NEXT_MS, first));
    server.demotedUntilMs[transport] = timely === undefined ? this.#nowMs() + DEMOTION_MS : 0;
    if (isUseful(timely)) return timely;
    return await bestOf(first, this.#queryInTurn(others, message, transport));
  }
}

function isUseful(response: Buffer | undefined): boolean {
  return response !== undefined && !FAILURES.has(rcodeOf(response));
}

/** Returns the useful response that arrives first, or else one of the failures. */
async function bestOf(...pending: Promise<Buffer | undefined>[]): Promise<Buffer | undefined> {
  const earliest = await Promise.race(pending);
  if (isUseful(earliest)) return earliest;
  const all = (await Promise.all(pending)).filter((response) => response !== undefined);
  // SERVFAIL says more than another resolver's refusal: the client should retry later.
  return all.find(isUseful) ?? all.find((response) => rcodeOf(response) === SERVFAIL) ?? all[0];
}

/** Resolves with undefined if `pending`, which must not reject, takes longer. */
function within<T>(ms: number, pending: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms, undefined);
    void pending.then((value) => {
      clearTimeout(timer);
      resolve(value);
    });
  });
}

function parseServer(text: string): Server {
  const [, host = text, port = String(DNS_PORT)] =
    /^\[?([^\]]*?)\]?:(\d+)$/.exec(isIP(text) === 0 ? text : "") ?? [];
  if (isIP(host) !== 0 && Number(port) > 0 && Number(port) < 65_536) {
    return { upstream: new Upstream(host, Number(port)), demotedUntilMs: { udp: 0, tcp: 0 } };
  }
  const what = `Invalid upstream resolver "${text}": expected IP or IP:PORT.`;
  throw new DiscoveryError("invalid-argument", what);
}
