import { Buffer } from "node:buffer";
import type { SnapshotChunks } from "../store/snapshot/writer.js";
import type { Prefetch } from "../store/turns.js";
import type { BucketLayout, PageLevel, SortedEntries } from "./bucket-layout.js";
import { layOutBucket, pagesFor } from "./bucket-layout.js";
import {
  BUCKET_ELEMENT,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  encodeMeta,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PAGE_KIND,
  writePageHeader,
} from "./format.js";

/** Bytes buffered before a chunk is yielded. A single large page may exceed this. */
const CHUNK_BYTES = 65_536;
/** Maximum entries and bytes per prefetch. A single entry may exceed the byte limit. */
const AHEAD_ENTRIES = 64;
const AHEAD_BYTES = 4 * 1024 * 1024;
const FREELIST_PAGE = 2;
const ROOT_PAGE = 3;

/** A bucket to write. */
export interface BucketContent {
  readonly name: string;
  readonly entries: SortedEntries;
}

/**
 * Yields a bbolt file sequentially, in chunks. An empty chunk marks a step that only computed the
 * layout. Every page is in use, so the freelist is empty. The list of `buckets`, with their names,
 * must fit on one page.
 */
export function* writeBoltFile(buckets: readonly BucketContent[]): SnapshotChunks {
  const layouts: BucketLayout[] = [];
  let end = ROOT_PAGE + 1;
  for (const { name, entries } of buckets.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const layout = yield* withoutBytes(layOutBucket(name, entries, end));
    layouts.push(layout);
    end = layout.end;
  }
  yield headPages(layouts, end);
  for (const { entries, levels } of layouts) {
    const [leaves, ...branches] = levels;
    if (leaves !== undefined) yield* inChunks(leafPages(leaves, entries));
    let starts = leaves?.firsts ?? [];
    let children = leaves?.ids ?? [];
    for (const level of branches) {
      yield* inChunks(branchPages(level, { entries, starts, children }));
      const under = starts;
      starts = level.firsts.map((first) => under[first]!);
      children = level.ids;
    }
  }
}

const NOTHING = new Uint8Array(0);

/** Yields an empty chunk for each step that produces no output. */
export function* withoutBytes<T>(
  steps: Generator<void, T, undefined>,
): Generator<Uint8Array, T, undefined> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield NOTHING;
  }
}

/** Builds both meta pages, the freelist page and the root page that lists the buckets. */
function headPages(layouts: readonly BucketLayout[], pages: number): Buffer {
  const meta = (id: number): Buffer => {
    const page = Buffer.alloc(PAGE_BYTES);
    writePageHeader(page, { id, kind: PAGE_KIND.meta, count: 0, overflow: 0 });
    const places = { root: ROOT_PAGE, freelist: FREELIST_PAGE, pages };
    page.set(encodeMeta({ pageBytes: PAGE_BYTES, ...places, transaction: id }), PAGE_HEADER_BYTES);
    return page;
  };
  const freelist = Buffer.alloc(PAGE_BYTES);
  const header = { id: FREELIST_PAGE, kind: PAGE_KIND.freelist, count: 0, overflow: 0 };
  writePageHeader(freelist, header);
  const root = elementsPage(ROOT_PAGE, PAGE_KIND.leaf, layouts.map(bucketElement));
  return Buffer.concat([meta(0), meta(1), freelist, root]);
}

/** A page element to write. */
interface Element {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** In a leaf: the flags, {@link BUCKET_ELEMENT} for a bucket. In a branch: the child page ID. */
  readonly mark: number;
}

function bucketElement({ name, root }: BucketLayout): Element {
  const value = Buffer.alloc(BUCKET_HEADER_BYTES);
  value.writeBigUInt64LE(BigInt(root));
  return { key: Buffer.from(name), value, mark: BUCKET_ELEMENT };
}

function* leafPages(level: PageLevel, entries: SortedEntries): Generator<Buffer | Prefetch> {
  let fetched = 0;
  for (const [id, from, to] of pagesOf(level)) {
    if (to > fetched) {
      fetched = Math.max(to, batchEnd(entries, from));
      const ahead = entries.ahead?.(from, fetched);
      if (ahead !== undefined) yield ahead;
    }
    const elements: Element[] = [];
    for (let at = from; at < to; at++) {
      elements.push({ key: entries.key(at), value: entries.value(at), mark: 0 });
    }
    yield elementsPage(id, PAGE_KIND.leaf, elements);
  }
}

function batchEnd(entries: SortedEntries, from: number): number {
  let at = from;
  for (let bytes = 0; at < entries.size && at - from < AHEAD_ENTRIES; at++) {
    bytes += entries.valueLength(at);
    if (bytes > AHEAD_BYTES) break;
  }
  return at;
}

function* branchPages(
  level: PageLevel,
  below: {
    readonly entries: SortedEntries;
    readonly starts: readonly number[];
    readonly children: readonly number[];
  },
): Generator<Buffer> {
  for (const [id, from, to] of pagesOf(level)) {
    const elements: Element[] = [];
    for (let at = from; at < to; at++) {
      const key = below.entries.key(below.starts[at]!);
      elements.push({ key, value: NOTHING, mark: below.children[at]! });
    }
    yield elementsPage(id, PAGE_KIND.branch, elements);
  }
}

function* pagesOf({ firsts, ids, size }: PageLevel): Generator<readonly [number, number, number]> {
  for (let page = 0; page < ids.length; page++) {
    yield [ids[page]!, firsts[page]!, firsts[page + 1] ?? size];
  }
}

function elementsPage(id: number, kind: number, elements: readonly Element[]): Buffer {
  let content = PAGE_HEADER_BYTES + elements.length * ELEMENT_BYTES;
  const bytes = elements.reduce((sum, one) => sum + one.key.length + one.value.length, content);
  const pages = pagesFor(bytes);
  const page = Buffer.alloc(pages * PAGE_BYTES);
  writePageHeader(page, { id, kind, count: elements.length, overflow: pages - 1 });
  let at = PAGE_HEADER_BYTES;
  for (const { key, value, mark } of elements) {
    if (kind === PAGE_KIND.leaf) {
      page.writeUInt32LE(mark, at);
      page.writeUInt32LE(content - at, at + 4);
      page.writeUInt32LE(key.length, at + 8);
      page.writeUInt32LE(value.length, at + 12);
    } else {
      page.writeUInt32LE(content - at, at);
      page.writeUInt32LE(key.length, at + 4);
      page.writeBigUInt64LE(BigInt(mark), at + 8);
    }
    page.set(key, content);
    page.set(value, content + key.length);
    content += key.length + value.length;
    at += ELEMENT_BYTES;
  }
  return page;
}

function* inChunks(pages: Iterable<Buffer | Prefetch>): SnapshotChunks {
  let parts: Buffer[] = [];
  let bytes = 0;
  for (const page of pages) {
    if (typeof page === "function") {
      yield page;
      continue;
    }
    parts.push(page);
    bytes += page.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(parts);
    parts = [];
    bytes = 0;
  }
  if (parts.length > 0) yield Buffer.concat(parts);
}
