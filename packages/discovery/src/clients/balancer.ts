import { isIPv6 } from "node:net";
import type { Endpoint } from "../record.js";

/** Returns `HOST:PORT`. */
export function authorityOf({ host, port }: Endpoint): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

/** Returns the endpoints that a TCP client can connect to. */
export function connectable(endpoints: readonly Endpoint[]): Endpoint[] {
  return endpoints.filter(({ protocol, port }) => protocol === "tcp" && port > 0);
}

/** Returns the endpoints with the lowest priority value. The others are standbys (RFC 2782). */
export function preferred(endpoints: readonly Endpoint[]): Endpoint[] {
  const lowest = endpoints.reduce((min, { priority }) => Math.min(min, priority), Infinity);
  return endpoints.filter(({ priority }) => priority === lowest);
}

/** How long an endpoint that failed to connect is avoided, in milliseconds. */
const AVOID_MS = 5_000;

/** Chooses endpoints by priority and weight, with nginx's smooth weighted round robin. */
export class Balancer {
  readonly #nowMs: () => number;
  #endpoints: readonly Endpoint[] = [];
  /** The balancing state of each endpoint, by `HOST:PORT`. */
  readonly #states = new Map<string, { credit: number; avoidedUntilMs: number }>();

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  use(endpoints: readonly Endpoint[]): void {
    this.#endpoints = endpoints;
    const present = new Set(endpoints.map(authorityOf));
    for (const key of this.#states.keys()) if (!present.has(key)) this.#states.delete(key);
    for (const key of present) {
      if (!this.#states.has(key)) this.#states.set(key, { credit: 0, avoidedUntilMs: 0 });
    }
  }

  /** Returns the next endpoint that is not `excluded`. One that failed is used only as a last resort. */
  pick(excluded: ReadonlySet<string> = new Set()): Endpoint | undefined {
    const stateOf = (endpoint: Endpoint) => this.#states.get(authorityOf(endpoint))!;
    const allowed = this.#endpoints.filter((each) => !excluded.has(authorityOf(each)));
    const nowMs = this.#nowMs();
    const working = allowed.filter((each) => stateOf(each).avoidedUntilMs <= nowMs);
    let best: Endpoint | undefined;
    let total = 0;
    for (const each of preferred(working.length > 0 ? working : allowed)) {
      stateOf(each).credit += each.weight;
      total += each.weight;
      if (best === undefined || stateOf(each).credit > stateOf(best).credit) best = each;
    }
    if (best !== undefined) stateOf(best).credit -= total;
    return best;
  }

  failed(endpoint: Endpoint): void {
    const state = this.#states.get(authorityOf(endpoint));
    if (state !== undefined) state.avoidedUntilMs = this.#nowMs() + AVOID_MS;
  }
}
