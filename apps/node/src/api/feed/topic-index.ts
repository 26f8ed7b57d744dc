import { isDeepStrictEqual } from "node:util";
import type { Audience } from "../../state/kinds/kind.js";

/** A worker's place in a {@link TopicIndex}. */
export class Subscription {
  /** The topics that it follows, directly or through links. */
  topics: ReadonlySet<string> = new Set();
  /** The keys that have changed, entered or left since its last batch. */
  readonly pending = new Set<string>();
  /** `roots`, or a link from one of its topics, has changed. */
  isStale = true;
  roots: readonly string[] = [];
}

/** Maps records to topics, and topics to the workers that follow them. It does no I/O. */
export class TopicIndex {
  /** The subscriptions that {@link take} has news for. */
  readonly touched = new Set<Subscription>();
  readonly #audiences = new Map<string, Audience>();
  readonly #keys = new SetMap<string>();
  /** By topic, the keys of the records that have a link from it. */
  readonly #linking = new SetMap<string>();
  readonly #subscribers = new SetMap<Subscription>();

  /** Notes that a record has changed. A deleted record has no audience. */
  set(key: string, audience: Audience | undefined): void {
    const before = this.#audiences.get(key);
    this.#notify(key, before);
    if (isDeepStrictEqual(before, audience)) return;
    this.#notify(key, audience);
    for (const topic of before?.topics ?? []) this.#keys.delete(topic, key);
    for (const topic of audience?.topics ?? []) this.#keys.add(topic, key);
    if (audience === undefined) this.#audiences.delete(key);
    else this.#audiences.set(key, audience);
    const [old, links] = [before?.links ?? [], audience?.links ?? []];
    for (const [from] of old) this.#linking.delete(from, key);
    for (const [from] of links) this.#linking.add(from, key);
    for (const [from] of [...old, ...links]) {
      for (const subscription of this.#subscribers.get(from)) {
        subscription.isStale = true;
        this.touched.add(subscription);
      }
    }
  }

  /** Sets the topics from which a subscription's links are followed. */
  subscribe(subscription: Subscription, roots: readonly string[]): void {
    subscription.roots = roots;
    subscription.isStale = true;
    this.touched.add(subscription);
  }

  unsubscribe(subscription: Subscription): void {
    for (const topic of subscription.topics) this.#subscribers.delete(topic, subscription);
    this.touched.delete(subscription);
  }

  /** Returns the keys that a subscription must be sent, each with whether it now follows the record. */
  take(subscription: Subscription): [key: string, isFollowed: boolean][] {
    this.touched.delete(subscription);
    if (subscription.isStale) this.#followLinks(subscription);
    const keys = [...subscription.pending];
    subscription.pending.clear();
    return keys.map((key) => [key, this.#isIn(key, subscription.topics)]);
  }

  #notify(key: string, audience: Audience | undefined): void {
    for (const topic of audience?.topics ?? []) {
      for (const subscription of this.#subscribers.get(topic)) {
        subscription.pending.add(key);
        this.touched.add(subscription);
      }
    }
  }

  #followLinks(subscription: Subscription): void {
    const { topics: before, pending } = subscription;
    const topics = new Set(subscription.roots);
    // The iteration also visits the topics that it adds.
    for (const topic of topics) {
      for (const key of this.#linking.get(topic)) {
        for (const [from, to] of this.#audiences.get(key)?.links ?? []) {
          if (from === topic) for (const next of to) topics.add(next);
        }
      }
    }
    for (const topic of topics) {
      if (before.has(topic)) continue;
      this.#subscribers.add(topic, subscription);
      for (const key of this.#keys.get(topic)) if (!this.#isIn(key, before)) pending.add(key);
    }
    for (const topic of before) {
      if (topics.has(topic)) continue;
      this.#subscribers.delete(topic, subscription);
      for (const key of this.#keys.get(topic)) if (!this.#isIn(key, topics)) pending.add(key);
    }
    subscription.topics = topics;
    subscription.isStale = false;
  }

  #isIn(key: string, topics: ReadonlySet<string>): boolean {
    return this.#audiences.get(key)?.topics.some((topic) => topics.has(topic)) ?? false;
  }
}

const NONE: ReadonlySet<never> = new Set();

/** Sets by topic. Empty ones take no memory. */
class SetMap<T> {
  readonly #sets = new Map<string, Set<T>>();

  get(topic: string): ReadonlySet<T> {
    return this.#sets.get(topic) ?? NONE;
  }

  add(topic: string, value: T): void {
    if (!this.#sets.get(topic)?.add(value)) this.#sets.set(topic, new Set([value]));
  }

  delete(topic: string, value: T): void {
    const set = this.#sets.get(topic);
    if (set?.delete(value) && set.size === 0) this.#sets.delete(topic);
  }
}
