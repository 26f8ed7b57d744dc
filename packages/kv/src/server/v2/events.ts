import { Buffer } from "node:buffer";
import { posix } from "node:path";
import type { WatchEvent } from "@flotilla/kv-client";
import {
  type Action,
  pathOf,
  REMOVAL_KEY,
  readNode,
  removalAction,
  type StoredNode,
} from "./layout.js";

/** The result of a request, or a change that a watcher sees. */
export interface KeyEvent {
  readonly action: Action;
  readonly node: StoredNode;
  readonly previous?: StoredNode | undefined;
  /** The listed nodes below `node`. */
  readonly descendants?: readonly StoredNode[];
  /** Every path that a deletion removed; only in events for watchers. */
  readonly removed?: ReadonlySet<string>;
}

const isRemoval = (action: Action): boolean =>
  action === "delete" || action === "compareAndDelete" || action === "expire";

/** Returns etcd's JSON for an event, in its field order. Undefined fields are not serialized. */
export function eventJson({ action, node, previous, descendants }: KeyEvent, now: number): object {
  const children = new Map<string, StoredNode[]>();
  for (const child of descendants ?? []) {
    if (posix.basename(child.path).startsWith("_")) continue;
    const parent = posix.dirname(child.path);
    children.getOrInsert(parent, []).push(child);
  }
  const json = ({ path, value, expires, ...indexes }: StoredNode, isGone = false): object => ({
    key: path === "/" ? undefined : path,
    value: isGone ? undefined : value,
    dir: value === undefined || undefined,
    ...(expires !== undefined &&
      !isGone && {
        expiration: new Date(expires).toISOString(),
        ttl: Math.max(1, Math.ceil((expires - now) / 1000)),
      }),
    nodes: children.get(path)?.map((child) => json(child)),
    modifiedIndex: indexes.modifiedIndex || undefined,
    createdIndex: indexes.createdIndex || undefined,
  });
  return { action, node: json(node, isRemoval(action)), prevNode: previous && json(previous) };
}

/** Reconstructs v2 events from v3 events. Each v2 write is one revision. */
export function keyEvents(events: readonly WatchEvent[]): KeyEvent[] {
  const revisions = new Map<number, WatchEvent[]>();
  for (const event of events) {
    revisions.getOrInsert(event.kv.modRevision, []).push(event);
  }
  return [...revisions.values()].flatMap((changes) => keyEvent(changes) ?? []);
}

function keyEvent(changes: readonly WatchEvent[]): KeyEvent | undefined {
  const nodes = changes.filter(({ kv }) => pathOf(kv.key) !== undefined);
  // A write changes its own node last, after creating parents or deleting descendants.
  const own = nodes.at(-1);
  if (own === undefined) return undefined;
  const previous = own.prevKv === null ? undefined : readNode(own.prevKv);
  if (own.type === "put") {
    const node = readNode(own.kv);
    return node.action && { action: node.action, node, previous };
  }
  const marker = changes.find(({ kv }) => Buffer.compare(kv.key, REMOVAL_KEY) === 0);
  return {
    action: marker === undefined ? "delete" : removalAction(marker.kv.value),
    node: { ...(previous ?? readNode(own.kv)), modifiedIndex: own.kv.modRevision },
    previous,
    removed: new Set(nodes.map(({ kv }) => pathOf(kv.key) ?? "")),
  };
}

/**
 * Whether a watcher sees the event. As in etcd, a recursive watcher sees hidden nodes only in the
 * history, which ends at `currentIndex`.
 */
export function isVisibleTo(
  { node, removed }: KeyEvent,
  { path, recursive }: { readonly path: string; readonly recursive: boolean },
  currentIndex: number,
): boolean {
  if (node.path === path || removed?.has(path) === true) return true;
  const folder = path === "/" ? "" : path;
  if (!recursive || !node.path.startsWith(`${folder}/`)) return false;
  return node.modifiedIndex <= currentIndex || !node.path.includes("/_", folder.length);
}
