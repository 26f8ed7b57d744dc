import { Buffer } from "node:buffer";
import { posix } from "node:path";
import type { Bytes, KeyValuePair } from "@flotilla/kv-client";
import { prefixEnd } from "@flotilla/kv-client";

/**
 * The v2 tree is kept in ordinary v3 keys, so it needs no log command or snapshot format of its own.
 *
 * - `etcd-v2/nodes/a/b//c`: the node `/a/b/c`. The double slash makes both the children of a
 *   directory (`/a/b//`) and all its descendants (`/a/b/`) a single range.
 * - `etcd-v2/expiry/<milliseconds>/a/b/c`: an empty entry for each node with a TTL.
 * - `etcd-v2/removal`: written together with a deletion whose action is not `delete`.
 */
const PREFIX = "etcd-v2/";
const NODES = `${PREFIX}nodes`;
const EXPIRY = `${PREFIX}expiry/`;
const TIME_DIGITS = 15;

export const REMOVAL_KEY: Buffer = Buffer.from(`${PREFIX}removal`);

export interface Interval {
  readonly key: Bytes;
  readonly rangeEnd: Bytes;
}

export type Action =
  "get" | "set" | "create" | "update" | "compareAndSwap" | "delete" | "compareAndDelete" | "expire";

/** The stored JSON of a node. */
export interface NodeRecord {
  /** Absent for a directory. */
  readonly value?: string | undefined;
  /** Milliseconds since 1970. */
  readonly expires?: number | undefined;
  /** Absent if the last write created the node. */
  readonly createdIndex?: number | undefined;
  /** The action that watchers see. Absent for a refresh and for an implicit parent directory. */
  readonly action?: Action | undefined;
}

/** A key or directory. Indexes are revisions of the store. */
export interface StoredNode extends NodeRecord {
  readonly path: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export const ROOT: StoredNode = { path: "/", createdIndex: 0, modifiedIndex: 0 };

const textOf = (bytes: Bytes): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
const folderOf = (path: string): string => `${NODES}${path === "/" ? "" : path}/`;

function below(prefix: string): Interval {
  const key = Buffer.from(prefix);
  return { key, rangeEnd: prefixEnd(key) };
}

export const EVERYTHING: Interval = below(PREFIX);
export const childrenOf = (path: string): Interval => below(`${folderOf(path)}/`);
export const descendantsOf = (path: string): Interval => below(folderOf(path));

export function nodeKey(path: string): Buffer {
  return Buffer.from(`${folderOf(posix.dirname(path))}/${posix.basename(path)}`);
}

/** Returns the path of a node's key; undefined for any other key. */
export function pathOf(key: Bytes): string | undefined {
  const text = textOf(key);
  return text.startsWith(`${NODES}/`) ? text.slice(NODES.length).replace("//", "/") : undefined;
}

/** Returns `/a`, `/a/b` for `/a/b`, and nothing for the root. */
export function lineageOf(path: string): string[] {
  const names = path.split("/").filter((name) => name !== "");
  return names.map((_, at) => `/${names.slice(0, at + 1).join("/")}`);
}

export function expiryKey(expires: number, path: string): Buffer {
  return Buffer.from(`${EXPIRY}${String(expires).padStart(TIME_DIGITS, "0")}${path}`);
}

/** The expiry entries that are due before a time. */
export function dueBefore(time: number): Interval {
  return { key: Buffer.from(EXPIRY), rangeEnd: expiryKey(time, "") };
}

export function pathOfExpiry(key: Bytes): string {
  return textOf(key).slice(EXPIRY.length + TIME_DIGITS);
}

export function removalAction(marker: Bytes): Action {
  return textOf(marker) === "expire" ? "expire" : "compareAndDelete";
}

/** Decodes a node. Something else that a v3 client wrote there reads as a plain value. */
export function readNode({ key, value, modRevision }: KeyValuePair): StoredNode {
  const text = textOf(value);
  const record = parseRecord(text) ?? { value: text };
  const createdIndex = record.createdIndex ?? modRevision;
  return { ...record, path: pathOf(key) ?? "/", createdIndex, modifiedIndex: modRevision };
}

function parseRecord(text: string): NodeRecord | undefined {
  try {
    const record = JSON.parse(text) as NodeRecord;
    const { value = "", expires = 0 } = record;
    const isTime = Number.isInteger(expires) && !Number.isNaN(new Date(expires).getTime());
    return text.startsWith("{") && typeof value === "string" && isTime ? record : undefined;
  } catch {
    return undefined;
  }
}
