import { messageOf } from "@flotilla/internal";
import type { KeyPair } from "../certificates/key-pair.js";
import type { Issued } from "../certificates/next-action.js";
import type { CaddyConfig } from "./caddy-config.js";

/** The parts of Caddy's connection policies that map a host to its certificate. */
interface Policies {
  readonly tls_connection_policies?: readonly {
    readonly match: { readonly sni: readonly string[] };
    readonly certificate_selection: { readonly any_tag: readonly string[] };
  }[];
}

/** Keeps the private keys of the served hosts in memory. */
export class KeyCache {
  readonly #fetch: (id: string) => Promise<Uint8Array>;
  #byHost = new Map<string, KeyPair>();

  constructor(fetch: (id: string) => Promise<Uint8Array>) {
    this.#fetch = fetch;
  }

  /** Takes over the keys of a running Caddy. */
  adopt({ apps }: CaddyConfig): void {
    const loaded = apps?.tls?.certificates?.load_pem ?? [];
    const server = apps?.http?.servers["https"] as Policies | undefined;
    for (const { match, certificate_selection } of server?.tls_connection_policies ?? []) {
      const [host = ""] = match.sni;
      const found = loaded.find(({ tags }) => tags[0] === certificate_selection.any_tag[0]);
      if (found !== undefined) this.#byHost.set(host, { chain: found.certificate, key: found.key });
    }
  }

  /**
   * Returns the key pair of each host that has one, and forgets all others. If a new key cannot be
   * fetched, the host keeps its previous pair, and `error` says why.
   */
  async resolve(
    hosts: readonly (readonly [string, Issued | undefined])[],
  ): Promise<{ readonly pairs: ReadonlyMap<string, KeyPair>; readonly error?: string }> {
    const pairs = new Map<string, KeyPair>();
    let error: string | undefined;
    let failures = 0;
    for (const [host, issued] of hosts) {
      let pair = this.#byHost.get(host);
      // One failure may concern one key; more mean that no manager answers, and each takes seconds.
      if (issued !== undefined && issued.chain !== pair?.chain && failures < 2) {
        try {
          const key = Buffer.from(await this.#fetch(issued.key.id)).toString("utf8");
          pair = { chain: issued.chain, key };
        } catch (cause) {
          failures++;
          error ??= `cannot get the private key for ${host}: ${messageOf(cause)}`;
        }
      }
      if (pair !== undefined) pairs.set(host, pair);
    }
    this.#byHost = pairs;
    return { pairs, ...(error && { error }) };
  }
}
