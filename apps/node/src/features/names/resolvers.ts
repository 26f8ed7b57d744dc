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

/** Returns the search domains of a resolv.conf. Its last `search` or `domain` line counts. */
export function searchDomainsIn(file: Uint8Array): string[] {
  const lines = new TextDecoder()
    .decode(file)
    .matchAll(/^[ \t]*(?:search|domain)[ \t]([^#;\n]*)/gm);
  return [...lines].at(-1)?.[1]?.match(/\S+/g) ?? [];
}

/** The settings of the host's resolv.conf. */
interface HostSettings {
  readonly servers: readonly string[];
  readonly search: readonly string[];
}

/** Chooses the resolvers for names outside the cluster. */
export class Resolvers {
  readonly #configured: readonly string[];
  readonly #forwarders = new Map<string, Forwarder>();
  #ofHost: HostSettings = { servers: [], search: [] };
  #readAtMs = Number.NEGATIVE_INFINITY;

  /** `configured` replaces the host's resolvers unless it is empty. Throws if one is invalid. */
  constructor(configured: readonly string[]) {
    this.#configured = configured;
    this.#forwarderOf(configured);
  }

  /** Returns the forwarder for a container with these DNS= lines, or undefined if there is none. */
  for(own: readonly string[]): Forwarder | undefined {
    const servers =
      [own, this.#configured].find(({ length }) => length > 0) ?? this.#host().servers;
    return servers.length === 0 ? undefined : this.#forwarderOf(servers);
  }

  /** Returns the search domains of a container with these DNSSearch= lines. */
  searchDomains(own: readonly string[] = []): readonly string[] {
    return own.length > 0 ? own : this.#host().search;
  }

  #forwarderOf(servers: readonly string[]): Forwarder {
    if (this.#forwarders.size >= FORWARDERS_MAX) this.#forwarders.clear();
    return this.#forwarders.getOrInsertComputed(servers.join(" "), () => new Forwarder(servers));
  }

  /** The server runs in the host's network namespace, so a resolver on its loopback works too. */
  #host(): HostSettings {
    if (performance.now() - this.#readAtMs < REREAD_MS) return this.#ofHost;
    this.#readAtMs = performance.now();
    try {
      const file = readFileSync("/etc/resolv.conf");
      this.#ofHost = { servers: nameServersIn(file), search: searchDomainsIn(file) };
    } catch {
      // The file is being replaced, or the host has none. The last known resolvers stay.
    }
    return this.#ofHost;
  }
}
