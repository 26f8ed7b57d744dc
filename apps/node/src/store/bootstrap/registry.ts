import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { BootstrapError } from "./errors.js";

/** Maximum cluster size, so that a mistyped size fails instead of waiting forever. */
const SIZE_MAX = 64;
/**
 * The first and the maximum delay of the exponential backoff after a failed request, in
 * milliseconds.
 */
const BACKOFF_MS = { first: 500, last: 64_000 } as const;
const POLL_MS = 500;

/** One member's entry in the discovery registry. */
export interface Registration {
  /** Hexadecimal: the last part of its key. */
  readonly id: string;
  /** `name=peer-url,…`. */
  readonly value: string;
  /** The position in the registry's order of registration. */
  readonly order: number;
}

/**
 * A discovery service through which a cluster's initial members find each other. Methods reject
 * with {@link BootstrapError} for permanent failures, and with other errors if the service is
 * unreachable.
 */
export interface Registry {
  /** Returns the configured initial cluster size as text, or null if it is not set. */
  size(): Promise<string | null>;
  members(): Promise<readonly Registration[]>;
  /** Registers a member, unless its ID already exists. */
  register(id: string, value: string): Promise<void>;
}

export interface JoinOptions {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Tells clusters apart: a part of the member's ID. */
  readonly token: string;
  readonly signal: AbortSignal;
  /** The polling interval while members are missing, in milliseconds. */
  readonly pollMs?: number;
  /** Called with the number of members so far, or with the reason for a retry. */
  readonly onWait?: (what: string) => void;
}

/**
 * Registers this member, waits for the others, and resolves to the whole cluster as
 * `name=peer-url,…`. A full cluster refuses new members, but recognizes one that has already
 * registered.
 */
export async function joinRegistry(registry: Registry, options: JoinOptions): Promise<string> {
  const { name, peerUrls, token } = options;
  const id = registryId(peerUrls, token);
  const value = peerUrls.map((url) => `${name}=${url}`).join();
  const size = sizeOf(await withRetry(() => registry.size(), options));
  // Throws if the cluster is full, before anything is written.
  firstOf(await withRetry(() => registry.members(), options), size, id);
  await withRetry(() => registry.register(id, value), options);
  for (let reported = 0; ; await sleep(options.pollMs ?? POLL_MS, undefined, options)) {
    const members = firstOf(await withRetry(() => registry.members(), options), size, id);
    const own = members.find((member) => member.id === id);
    if (own !== undefined && own.value !== value) {
      throw new BootstrapError(`another member has the same peer URLs: ${own.value}`);
    }
    if (members.length === size && own !== undefined) return clusterOf(members);
    if (members.length !== reported) options.onWait?.(`${members.length} of ${size} members`);
    reported = members.length;
  }
}

/** etcd's ID of a first member. */
function registryId(peerUrls: readonly string[], token: string): string {
  const hash = createHash("sha1").update([...peerUrls].sort().join("") + token);
  return hash.digest().readBigUInt64BE().toString(16);
}

function sizeOf(text: string | null): number {
  if (text === null) {
    throw new BootstrapError("unknown discovery token: its size key is missing");
  }
  const size = Number(text);
  if (/^\d+$/.test(text) && size >= 1 && size <= SIZE_MAX) return size;
  throw new BootstrapError(`the discovery token's size must be 1 to ${SIZE_MAX}, not "${text}"`);
}

/** Returns the first `size` members. Throws if the cluster is full without this one. */
function firstOf(
  members: readonly Registration[],
  size: number,
  id: string,
): readonly Registration[] {
  const first = [...members].sort((a, b) => a.order - b.order).slice(0, size);
  if (first.length < size || first.some((member) => member.id === id)) return first;
  throw new BootstrapError(`cluster is full: all ${size} members have registered`);
}

function clusterOf(members: readonly Registration[]): string {
  const names = members.map(({ value }) => value.slice(0, value.indexOf("=")));
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new BootstrapError(`two members have the name "${twice}"`);
  return members.map(({ value }) => value).join();
}

/**
 * Retries with backoff. As in etcd, a member waits for its discovery service until it is stopped.
 */
async function withRetry<T>(ask: () => Promise<T>, options: JoinOptions): Promise<T> {
  for (let wait: number = BACKOFF_MS.first; ; wait = Math.min(2 * wait, BACKOFF_MS.last)) {
    try {
      options.signal.throwIfAborted();
      return await ask();
    } catch (error) {
      if (error instanceof BootstrapError || options.signal.aborted) throw error;
      const why = messageOf(error);
      options.onWait?.(`the discovery service does not answer: ${why}`);
      await sleep(wait, undefined, { signal: options.signal });
    }
  }
}
