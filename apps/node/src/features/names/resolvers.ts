import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { Forwarder } from "@flotilla/discovery/dns";

/** The time after which a changed /etc/resolv.conf is noticed, in milliseconds. */
const REREAD_MS = 5_000;
/** Different lists of resolvers whose state is kept. */
const FORWARDERS_MAX = 256;

/** Returns the name servers of a resolv.conf. */
export function nameServersIn(file: Uint8Array): string[] {
  // The file is the host's, so a byte that is not UTF-8 must not stop lookups.
  const text = new TextDecoder().decode(file);
  const servers = [...text.matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm)];
  return servers.map(([, server = ""]) => server).filter((server) => isIP(server) !== 0);
}

/** Chooses the resolvers for names outside the cluster. */
export class Resolvers {
  readonly #configured: readonly string[];
  readonly #forwarders = new Map<string, Forwarder>();
  #ofHost: readonly string[] = [];
  #readAtMs = Number.NEGATIVE_INFINITY;

  /** `configured` replaces the host's resolvers unless it is empty. Throws if one is invalid. */
  constructor(configured: readonly string[]) {
    this.#configured = configured;
    this.#forwarderOf(configured);
  }

  /** Returns the forwarder for a container with these DNS= lines, or undefined if there is none. */
  for(own: readonly string[]): Forwarder | undefined {
    const servers = [own, this.#configured].find(({ length }) => length > 0) ?? this.#host();
    return servers.length === 0 ? undefined : this.#forwarderOf(servers);
  }

  #forwarderOf(servers: readonly string[]): Forwarder {
    if (this.#forwarders.size >= FORWARDERS_MAX) this.#forwarders.clear();
    return this.#forwarders.getOrInsertComputed(servers.join(" "), () => new Forwarder(servers));
  }

  /** The server runs in the host's network namespace, so a resolver on its loopback works too. */
  #host(): readonly string[] {
    if (performance.now() - this.#readAtMs < REREAD_MS) return this.#ofHost;
    this.#readAtMs = performance.now();
    try {
      this.#ofHost = nameServersIn(readFileSync("/etc/resolv.conf"));
    } catch {
      // The file is being replaced, or the host has none. The last known resolvers stay.
    }
    return this.#ofHost;
  }
}
