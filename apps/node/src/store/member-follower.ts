import { lookup } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { sleep } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { KvError, type StoreMemberInfo } from "@flotilla/kv";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { Logger } from "pino";
import * as v from "valibot";
import { backgroundTask } from "../background-task.js";

/** The shortest time between two requests for the member list, in milliseconds. */
const INTERVAL_MS_MIN = 2_000;
/** A long `--machine-ttl` makes the requests rarer, up to this. */
const INTERVAL_MS_MAX = 6_000;
const BUSY_INTERVAL_TTLS = 2;

const SavedSchema = v.object({
  /** The endpoints of `--store`. The file is ignored once they change. */
  configured: v.array(v.string()),
  endpoints: v.pipe(v.array(v.pipe(v.string(), v.url())), v.nonEmpty()),
});

/** Options of {@link MemberFollower}. */
export interface MemberFollowerOptions {
  readonly configured: readonly string[];
  /** Where the endpoints are kept across restarts. */
  readonly file: string;
  /** The store is known to consist of flotillad managers, whose learners serve clients too. */
  readonly isWorker: boolean;
  /** `--machine-ttl`. */
  readonly ttlSeconds: number;
  /** Returns the machine's present TTL. If that has grown, the store is busy and is asked more rarely. */
  readonly presentTtlMs?: (() => number) | undefined;
  readonly connect: (endpoints: readonly string[]) => KeyValueClient;
  /** Called if the store has locked this machine out. */
  readonly onLockedOut: (error: KvError) => void;
  readonly log: Logger;
}

/**
 * Keeps a client's endpoints equal to the store's members. If no configured endpoint is a member,
 * they are a proxy or a load balancer and stay as they are.
 */
export class MemberFollower {
  readonly client: KeyValueClient;
  /** The last known members. */
  members: readonly StoreMemberInfo[] = [];
  readonly #options: MemberFollowerOptions;
  readonly #abort = new AbortController();
  readonly #running: Promise<void>;
  #follows: boolean;
  #saved: string;

  constructor(options: MemberFollowerOptions) {
    this.#options = options;
    const saved = readSaved(options);
    this.#follows = options.isWorker || saved !== undefined;
    this.client = options.connect(saved ?? options.configured);
    this.#saved = this.client.endpoints.join();
    this.#running = this.#run();
  }

  /** Stops following and closes the client. */
  async close(): Promise<void> {
    this.#abort.abort();
    await this.client.close();
    await this.#running;
  }

  get #intervalMs(): number {
    const { ttlSeconds, presentTtlMs } = this.#options;
    const presentMs = presentTtlMs?.() ?? 0;
    if (presentMs > ttlSeconds * 1_000) return BUSY_INTERVAL_TTLS * presentMs;
    return Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, ttlSeconds * 600));
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    const { isWorker, onLockedOut, log } = this.#options;
    for (let denials = 0; !signal.aborted; await sleep(this.#intervalMs, signal)) {
      const task = backgroundTask(log, "update the store's endpoints");
      try {
        await this.#update(signal);
        denials = 0;
        task.succeeded();
      } catch (error) {
        if (!signal.aborted) task.failed(error);
        const isDenied = KvError.is(error) && error.code === "permission-denied";
        // One refusal may come from a member that lags.
        if (isWorker && isDenied && ++denials > 1) onLockedOut(error);
      }
    }
  }

  async #update(signal: AbortSignal): Promise<void> {
    const { configured, isWorker, file, log } = this.#options;
    const { members, clusterId } = await this.client.members({ signal });
    const scheme = configured[0]?.split(":")[0];
    const urls = members
      .filter(({ learner }) => isWorker || !learner)
      .flatMap(({ clientUrls }) => clientUrls)
      .filter((url) => url.startsWith(`${scheme}:`));
    this.#follows ||= await sharesAddress(configured, urls);
    if (!this.#follows) return;
    this.members = members;
    const known = this.client.endpoints;
    const checks = urls.map((url) => known.includes(url) || this.#serves(url, clusterId, signal));
    const usable = await Promise.all(checks);
    const current = urls.filter((_, i) => usable[i]);
    // While a member cannot be reached at its advertised URL, an old endpoint may be the way to it.
    const endpoints = [...new Set([...current, ...(usable.every(Boolean) ? [] : known)])].sort();
    if (current.length === 0 || endpoints.join() === this.#saved) return;
    this.client.setEndpoints(endpoints);
    await replaceFile(file, JSON.stringify({ configured, endpoints }), { mode: 0o666 });
    this.#saved = endpoints.join();
    log.info({ endpoints }, "the store's endpoints changed");
  }

  /** An advertised URL such as `localhost:2379` may lead to another store from here. */
  async #serves(url: string, clusterId: bigint, signal: AbortSignal): Promise<boolean> {
    await using probe = this.#options.connect([url]);
    const answer = await probe.members({ serializable: true, signal }).catch(() => undefined);
    return answer?.clusterId === clusterId;
  }
}

function readSaved({ file, configured }: MemberFollowerOptions): string[] | undefined {
  try {
    const saved = v.parse(SavedSchema, JSON.parse(readFileSync(file, "utf8")));
    return saved.configured.join() === configured.join() ? saved.endpoints : undefined;
  } catch {
    return undefined;
  }
}

async function sharesAddress(a: readonly string[], b: readonly string[]): Promise<boolean> {
  if (a.some((url) => b.includes(url))) return true;
  const resolve = async (url: string): Promise<string[]> => {
    const { hostname, port } = new URL(url);
    const found = await lookup(hostname.replace(/^\[|\]$/g, ""), { all: true }).catch(() => []);
    return found.map(({ address }) => `${address} ${port}`);
  };
  const known = new Set((await Promise.all(a.map(resolve))).flat());
  return (await Promise.all(b.map(resolve))).flat().some((address) => known.has(address));
}
