import { HIDDEN } from "@flotilla/client/internal";
import type { RegistryKeys } from "../../state/keys.js";
import type { Audience, FollowedRecord, Followers, Link } from "../../state/kinds/kind.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";
import type { UnreadableRecord } from "../../state/view/lookup.js";
import type { FeedRecord } from "../../state/view/record-feed.js";
import { EVERYONE, machineTopic, unitTopic, withTemplate } from "../../state/view/topics.js";
import { hasValues, type Recipient, recordForExposed } from "../auth/exposed/records.js";
import { TopicIndex } from "./topic-index.js";

/** A feature's additions to who follows the records of other kinds, such as unit files. */
export type FollowerRules = {
  readonly [K in keyof Records]?: (record: FollowedRecord<Records[K]>) => Audience;
} & {
  /** Links that depend on many records. They are computed again when one of `kinds` has changed. */
  readonly derived?: {
    readonly kinds: readonly (keyof Records)[];
    /** The keys name groups of links, and must differ from the keys of records. */
    links(view: ClusterView): ReadonlyMap<string, readonly Link[]>;
  };
};

/** The cluster state that a manager serves. */
export interface FeedSource {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  readonly models: UnitModels;
  readonly rules: readonly FollowerRules[];
}

/** Every plan rewrites this key. Workers need only its value, the ID of the leading machine. */
const ENGINE = "engine";
const ALL: Audience = { topics: [EVERYONE] };

/** Keeps a {@link TopicIndex} of a view's records, and encodes them. Keys are below the cluster's prefix. */
export class FeedRecords {
  readonly index = new TopicIndex();
  readonly #source: FeedSource;
  /** The keys whose change is not in the index yet. */
  readonly #changed = new Set<string>();
  /** Taking the first key of a large set again and again would be quadratic. */
  #cursor: Iterator<string, undefined> | undefined;
  /** The revision of each indexed record. */
  readonly #revisions = new Map<string, number>();
  /** The encoded records that every worker follows. */
  readonly #lines = new Map<string, string>();
  /** The keys of the derived links of each rule, and the version of the view that they are from. */
  readonly #derived = new Map<FollowerRules, { version: number; keys: readonly string[] }>();
  #leader: string | undefined;
  #watches: number;
  /** The store may have been restored, so the same revision may be another record. */
  #distrusts = false;

  constructor(source: FeedSource) {
    const { view } = source;
    this.#source = source;
    this.#watches = view.watches;
    this.#changed.add(ENGINE);
    for (const key of view.keys()) this.#changed.add(key);
    view.onRecord((key) => {
      if (key !== undefined) return void this.#changed.add(key);
      for (const known of this.#revisions.keys()) this.#changed.add(known);
      this.#changed.add(ENGINE);
      this.#distrusts ||= view.watches !== this.#watches;
      this.#watches = view.watches;
    });
  }

  /** Indexes one changed record. Returns false if the index already matches the view. */
  indexNext(): boolean {
    this.#cursor ??= this.#changed.values();
    const { value: key } = this.#cursor.next();
    if (key === undefined) {
      this.#cursor = undefined;
      this.#distrusts = false;
      return this.#source.rules.some((rule) => this.#derive(rule));
    }
    this.#changed.delete(key);
    if (key === ENGINE) this.#indexLeader();
    else this.#index(key);
    return true;
  }

  /** Returns a record's line. Call it only while the index matches the view. */
  lineOf(key: string, isFollowed: boolean): string {
    if (!isFollowed) return `${JSON.stringify([key] satisfies FeedRecord)}\n`;
    return this.#lines.get(key) ?? this.#encode(key);
  }

  /** Returns a record's line for an exposed worker, or undefined if the worker may have the whole record. */
  reducedLineOf(key: string, to: Recipient): string | undefined {
    const { keys } = this.#source;
    const { kind, name, record, unreadable } = this.#find(key);
    if (kind === undefined || !hasValues(keys, kind)) return undefined;
    // The placeholder is unreadable too.
    if (record === undefined) return unreadable && recordLine(key, unreadable, HIDDEN);

    const shown = recordForExposed(keys, { kind, name, value: record.value }, to);
    if (shown === record.value) return undefined;
    if (shown === undefined) return this.lineOf(key, false);
    return recordLine(key, record, encodeRecord(kind, shown as never));
  }

  /** Returns the revision of an indexed record. The leader's key has none. */
  revisionOf(key: string): number | undefined {
    return this.#revisions.get(key);
  }

  /** Returns false if the rule's derived links are current. */
  #derive(rule: FollowerRules): boolean {
    if (rule.derived === undefined) return false;
    const { view } = this.#source;
    const version = view.versionOf(...rule.derived.kinds);
    const before = this.#derived.get(rule);
    if (version === before?.version) return false;
    const groups = rule.derived.links(view);
    for (const key of before?.keys ?? []) if (!groups.has(key)) this.index.set(key, undefined);
    for (const [key, links] of groups) this.index.set(key, { topics: [], links });
    this.#derived.set(rule, { version, keys: [...groups.keys()] });
    return true;
  }

  #indexLeader(): void {
    const leader = this.#source.view.engine?.value;
    if (leader !== this.#leader) this.index.set(ENGINE, leader === undefined ? undefined : ALL);
    this.#leader = leader;
  }

  #index(key: string): void {
    const { keys, rules } = this.#source;
    const { kind, name, record, unreadable } = this.#find(key);
    if (kind === undefined) return;
    const isAdded = (rule: FollowerRules): boolean => kind in rule;
    if (keys.kinds[kind].followers === "managers" && !rules.some(isAdded)) return;
    const { modRevision } = record ?? unreadable ?? {};
    if (modRevision === this.#revisions.get(key) && !this.#distrusts) return;
    this.#lines.delete(key);
    if (modRevision === undefined) {
      this.#revisions.delete(key);
      this.index.set(key, undefined);
      return;
    }
    this.#revisions.set(key, modRevision);
    // An unreadable record may concern any machine.
    const audience = record === undefined ? ALL : this.#audienceOf(kind, name, record.value);
    if (audience.topics.includes(EVERYONE)) this.#lines.set(key, this.#encode(key));
    this.index.set(key, audience);
  }

  #audienceOf(kind: keyof Records, name: string, value: unknown): Audience {
    const { keys, models, rules } = this.#source;
    const record = { name, value: value as never, models };
    const own = declaredAudience(keys.kinds[kind].followers, record);
    const added = rules.flatMap((rule) => rule[kind]?.(record) ?? []);
    if (added.every(({ topics, links = [] }) => topics.length + links.length === 0)) return own;
    const all = [own, ...added];
    return {
      topics: all.flatMap(({ topics }) => topics),
      links: all.flatMap(({ links = [] }) => links),
    };
  }

  #encode(key: string): string {
    const { view } = this.#source;
    const { kind, record, unreadable } = this.#find(key);
    const value =
      kind !== undefined && record !== undefined
        ? encodeRecord(kind, record.value as never)
        : (unreadable?.text ?? view.engine!.value);
    return recordLine(key, record ?? unreadable ?? view.engine!, value);
  }

  #find(key: string): {
    readonly kind: keyof Records | undefined;
    readonly name: string;
    readonly record?: Versioned<unknown>;
    readonly unreadable?: UnreadableRecord;
  } {
    const { view, keys } = this.#source;
    const [folder = ""] = key.split("/", 1);
    const kind = keys.kindIn(folder);
    const name = key.slice(folder.length + 1);
    const found = kind && view.lookup(kind, name);
    if (found?.type === "present") return { kind, name, record: found.record };
    if (found?.type === "unreadable") return { kind, name, unreadable: found.record };
    return { kind, name };
  }
}

function recordLine(
  key: string,
  { createRevision, modRevision }: Omit<Versioned<unknown>, "value">,
  value: string,
): string {
  return `${JSON.stringify([key, createRevision, modRevision, value] satisfies FeedRecord)}\n`;
}

function declaredAudience(followers: Followers, record: FollowedRecord<never>): Audience {
  if (typeof followers === "function") return followers(record);
  if (followers === "managers") return { topics: [] };
  const parts = record.name.split("/");
  if (followers === "machine") return { topics: [machineTopic(parts.at(-1)!)] };
  return followers === "unit" ? { topics: withTemplate(parts[0]!).map(unitTopic) } : ALL;
}
