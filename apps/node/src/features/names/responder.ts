import { setTimeout as sleep } from "node:timers/promises";
import {
  addressOf,
  answer,
  answerRecursively,
  decodeQuery,
  domainPrefix,
  encodeReply,
  failure,
  NOERROR,
  NXDOMAIN,
  REFUSED,
  type Reply,
  type Request,
  type ResponderState,
  ResponseCache,
  rcodeOf,
  Zone,
} from "@flotilla/discovery/dns";
import { DEFAULT_DOMAIN, DEFAULT_DOMAIN_ALIAS } from "@flotilla/discovery/internal";
import { FairShare } from "./fair-share.js";
import { Names } from "./names.js";
import { Resolvers } from "./resolvers.js";
import type { Client, ClusterRecords, NameTable } from "./table.js";

/** Short, because a container's address changes when it restarts. */
const TTL_SECONDS = 5;
/** The queries that wait for other resolvers. A container alone gets half; Docker gives each 1,024. */
const WAITING_MAX = 8_192;

/** How long the first queries for the cluster's domain wait for its records, in milliseconds. */
const RECORDS_WAIT_MS = 2_000;

/** The settings of a {@link Responder}. */
export interface ResponderSettings {
  /** The address of the server itself. */
  readonly address: string;
  /** The domain of service discovery. */
  readonly domain: string;
  /** Resolvers to use in place of the host's, as `IP` or `IP:PORT`. */
  readonly forward: readonly string[];
}

function replyOf(rcode: number, answers: Reply["answers"] = []): Reply {
  return { rcode, authoritative: rcode !== REFUSED, answers, authorities: [], additionals: [] };
}

/**
 * Tells whether other resolvers failed on a name without dots, as systemd-resolved always does. It
 * is probably a service that does not exist yet, and musl would repeat the query for 5 s.
 */
function isMissingService({ query }: Request, reply: Reply | Buffer): boolean {
  const rcode = Buffer.isBuffer(reply) ? rcodeOf(reply) : reply.rcode;
  const { name = ".", type } = query.questions?.[0] ?? {};
  return rcode !== NOERROR && !name.includes(".") && (type === "A" || type === "AAAA");
}

/** Answers the DNS queries of containers: from their networks, then discovery, then other resolvers. */
export class Responder {
  readonly #resolvers: Resolvers;
  readonly #waiting = new FairShare(WAITING_MAX);
  /** Replaced when the names change. */
  #cache = new ResponseCache();
  #names = new Names({ clients: [], networks: [], range: undefined });
  #cluster: ResponderState;
  /** The cluster as a confined container sees it. Its project cannot declare a service. */
  readonly #hidden: ResponderState;
  #rotation = 0;
  readonly #askForRecords: (() => void) | undefined;
  /** Resolves when the requested records have arrived, or are overdue. */
  #asked: Promise<unknown> | undefined;
  readonly #arrived = new AbortController();

  /** `askForRecords` is called at the first query for the cluster's domain, if its records are missing. */
  constructor({ address, domain, forward }: ResponderSettings, askForRecords?: () => void) {
    this.#askForRecords = askForRecords;
    this.#resolvers = new Resolvers(forward);
    const domains = domain === DEFAULT_DOMAIN ? [domain, DEFAULT_DOMAIN_ALIAS] : [domain];
    const empty = { zone: undefined, revision: 0, stale: false };
    this.#cluster = { ...empty, address, domain, domains, negativeTtl: TTL_SECONDS };
    this.#hidden = { ...this.#cluster, zone: new Zone(domainPrefix(domain), []) };
  }

  /** The number of queries that failed because too many were waiting, by source address. */
  get refused(): ReadonlyMap<string, number> {
    return this.#waiting.refused;
  }

  setTable(table: NameTable): void {
    this.#cache = new ResponseCache();
    this.#names = new Names(table);
  }

  setClusterRecords({ records, revision }: ClusterRecords): void {
    const zone = new Zone(domainPrefix(this.#cluster.domain), records);
    this.#cluster = { ...this.#cluster, zone, revision };
    this.#cache = new ResponseCache();
    this.#arrived.abort();
  }

  /** Returns the response to a datagram from the address `source`, if it is known already. */
  cached(message: Buffer, source: string): Buffer | undefined {
    return this.#cache.get(source, message);
  }

  /** Returns the response to a message from the address `source`, or undefined if it gets none. */
  async respond(
    message: Buffer,
    transport: Request["transport"],
    source: string,
  ): Promise<Buffer | undefined> {
    const query = decodeQuery(message);
    if (query === undefined) return undefined;
    const client = this.#names.client(source);
    const request = { query, transport, recursionAvailable: client !== undefined };
    if (client === undefined) return this.#encode(request, replyOf(REFUSED));
    // Only a build has no networks.
    const isOutsider = client.outsideOnly || client.networks.length === 0;
    const cluster = (): ResponderState => (isOutsider ? this.#hidden : this.#cluster);
    let fromCluster = answer(query, cluster());
    if (fromCluster.rcode === failure().rcode && cluster().zone === undefined) {
      await this.#untilRecords();
      fromCluster = answer(query, cluster());
    }
    const cache = transport === "udp" ? this.#cache : undefined;
    // Other codes than these two concern the form of the query, or a name in the cluster's domain.
    const isOpen = fromCluster.rcode === REFUSED || fromCluster.rcode === NOERROR;
    const own = isOpen ? this.#fromNetworks(request, client) : undefined;
    if (own !== undefined) {
      const response = this.#encode(request, own);
      // Several answers change their order with each query.
      if (own.answers.length <= 1) cache?.keep(source, message, response);
      return response;
    }
    const reply = await this.#forward(message, request, client, {
      cluster: cluster(),
      fromCluster,
    });
    if (!Buffer.isBuffer(reply)) return this.#encode(request, reply);
    cache?.keepWithinTtl(source, message, reply);
    return reply;
  }

  #encode(request: Request, reply: Reply): Buffer {
    this.#rotation = (this.#rotation + 1) % 2 ** 31;
    return encodeReply(request, reply, this.#rotation);
  }

  /** Completes the cluster's reply with other resolvers, if the client may use any. */
  async #forward(
    message: Buffer,
    request: Request,
    client: Client,
    { cluster, fromCluster }: { readonly cluster: ResponderState; readonly fromCluster: Reply },
  ): Promise<Reply | Buffer> {
    // Queries would carry data out of an internal network.
    const { networks, address } = client;
    const isInternal = networks.length > 0 && networks.every(({ internal }) => internal);
    const forwarder = isInternal ? undefined : this.#resolvers.for(client.resolvers);
    if (forwarder === undefined) {
      return fromCluster.rcode === REFUSED ? replyOf(NXDOMAIN) : fromCluster;
    }
    if (!this.#waiting.take(address))
      return fromCluster.rcode === REFUSED ? failure() : fromCluster;
    try {
      const reply = await answerRecursively(message, request, cluster, forwarder);
      return isMissingService(request, reply) ? replyOf(NXDOMAIN) : reply;
    } finally {
      this.#waiting.release(address);
    }
  }

  async #untilRecords(): Promise<void> {
    if (this.#askForRecords === undefined) return;
    if (this.#asked === undefined) {
      const { signal } = this.#arrived;
      this.#asked = sleep(RECORDS_WAIT_MS, undefined, { signal }).catch(() => undefined);
      this.#askForRecords();
    }
    await this.#asked;
  }

  #fromNetworks({ query }: Request, client: Client): Reply | undefined {
    const [question] = query.questions ?? [];
    if (question?.class !== "IN") return undefined;
    const { name, type } = question;
    const ttl = TTL_SECONDS;
    const address = addressOf(name.toLowerCase());
    if (address !== undefined) {
      const data = this.#names.nameOf(client, address);
      if (data) return replyOf(NOERROR, type === "PTR" ? [{ type, name, ttl, data }] : []);
      if (this.#names.isClusterAddress(address)) return replyOf(NXDOMAIN);
    }
    const found = this.#names.addresses(client, name.toLowerCase());
    if (found !== undefined) {
      // For AAAA the answer is empty, not NXDOMAIN: musl would discard the A records otherwise.
      return replyOf(NOERROR, type === "A" ? found.map((data) => ({ type, name, ttl, data })) : []);
    }
    // Another resolver would learn the name, and might send a proxy's traffic to a foreign host.
    const search = this.#resolvers.searchDomains(client.search);
    return this.#names.isStopped(client, name.toLowerCase(), search)
      ? replyOf(NXDOMAIN)
      : undefined;
  }
}
