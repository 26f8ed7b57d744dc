import { Buffer } from "node:buffer";
import type { Meta } from "./format.js";
import {
  BUCKET_ELEMENT,
  BUCKET_HEADER_BYTES,
  damaged,
  decodeMeta,
  ELEMENT_BYTES,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEADER_BYTES,
  PAGE_KIND,
} from "./format.js";
import type { PageSource } from "./page-source.js";

/** Maximum tree depth, far more than any valid file has. */
const DEPTH_MAX = 64;

/** A bucket in a bbolt file. */
export interface BoltBucket {
  readonly name: string;
  /** Yields entries in key order. The buffers are views and must not be modified. */
  entries(): AsyncGenerator<readonly [key: Buffer, value: Buffer], void, undefined>;
}

/** One element of a leaf. */
interface Leaf {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
  /** File offset of the value. */
  readonly offset: number;
}

/** A page, or the inline page inside a bucket's element. */
interface Page {
  readonly bytes: Buffer;
  readonly offset: number;
}

/**
 * Reads the buckets of a bbolt file. It validates meta page checksums, page IDs, types and bounds,
 * and key order. Throws KvError `corrupt` with the file and offset.
 */
export class BoltReader {
  readonly #source: PageSource;
  readonly #meta: Meta;

  private constructor(source: PageSource, meta: Meta) {
    this.#source = source;
    this.#meta = meta;
  }

  static async open(source: PageSource): Promise<BoltReader> {
    const first = decodeMeta(await source.read(0, PAGE_BYTES_MIN));
    const second =
      first === null ? await findSecond(source) : await metaAt(source, first.pageBytes);
    const newest = [first, second]
      .filter((meta) => meta !== null)
      .sort((a, b) => b.transaction - a.transaction)[0];
    if (newest === undefined) throw damaged(source.path, 0, "no bbolt meta page found");
    const end = newest.pages * newest.pageBytes;
    if (end > source.size) {
      throw damaged(source.path, source.size, `the file is truncated; expected ${end} bytes`);
    }
    return new BoltReader(source, newest);
  }

  /** Total size of all pages. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** The buckets, in order of their names. */
  async *buckets(): AsyncGenerator<BoltBucket, void, undefined> {
    for await (const leaf of this.#leaves(() => this.#page(this.#meta.root))) {
      if (!leaf.isBucket) throw damaged(this.#source.path, leaf.offset, "expected a bucket");
      yield { name: leaf.key.toString(), entries: () => this.#entries(leaf) };
    }
  }

  async *#entries(
    bucket: Leaf,
  ): AsyncGenerator<readonly [key: Buffer, value: Buffer], void, undefined> {
    const { value, offset } = bucket;
    if (value.length < BUCKET_HEADER_BYTES) {
      throw damaged(this.#source.path, offset, "truncated bucket");
    }
    const root = Number(value.readBigUInt64LE(0));
    const inline = {
      bytes: value.subarray(BUCKET_HEADER_BYTES),
      offset: offset + BUCKET_HEADER_BYTES,
    };
    const open = async (): Promise<Page> => (root === 0 ? inline : await this.#page(root));
    for await (const leaf of this.#leaves(open)) {
      if (!leaf.isBucket) yield [leaf.key, leaf.value];
    }
  }

  /** Yields all leaf elements under a page, and checks that their keys ascend. */
  async *#leaves(open: () => Promise<Page>): AsyncGenerator<Leaf, void, undefined> {
    const above: AsyncIterator<Leaf | number>[] = [this.#elements(await open())];
    let visited = 0;
    let last: Buffer | null = null;
    for (;;) {
      const top = above.at(-1);
      if (top === undefined) return;
      const { value, done } = await top.next();
      if (done === true) above.pop();
      else if (typeof value === "number") {
        if (above.length >= DEPTH_MAX || ++visited > this.#meta.pages) {
          throw this.#damaged(value, "branch pages form a cycle");
        }
        above.push(this.#elements(await this.#page(value)));
      } else {
        if (last !== null && Buffer.compare(last, value.key) >= 0) {
          throw damaged(this.#source.path, value.offset, "keys are out of order");
        }
        // Copy the key, so that the cached block it points into can be released.
        last = Buffer.from(value.key);
        yield value;
      }
    }
  }

  /** Yields a leaf page's elements, or a branch page's child page IDs. */
  async *#elements({ bytes, offset }: Page): AsyncGenerator<Leaf | number, void, undefined> {
    const { path } = this.#source;
    if (bytes.length < PAGE_HEADER_BYTES) throw damaged(path, offset, "truncated page");
    const kind = bytes.readUInt16LE(8);
    const count = bytes.readUInt16LE(10);
    if (kind !== PAGE_KIND.leaf && kind !== PAGE_KIND.branch) {
      throw damaged(path, offset, `unexpected page type ${kind}; expected a leaf or a branch`);
    }
    for (let n = 0; n < count; n++) {
      const at = PAGE_HEADER_BYTES + n * ELEMENT_BYTES;
      if (at + ELEMENT_BYTES > bytes.length)
        throw damaged(path, offset + at, "the data is truncated");
      if (kind === PAGE_KIND.branch) {
        yield Number(bytes.readBigUInt64LE(at + 8));
        continue;
      }
      const keyAt = at + bytes.readUInt32LE(at + 4);
      const valueAt = keyAt + bytes.readUInt32LE(at + 8);
      const end = valueAt + bytes.readUInt32LE(at + 12);
      if (end > bytes.length) throw damaged(path, offset + at, "an entry is longer than its page");
      yield {
        key: bytes.subarray(keyAt, valueAt),
        value: bytes.subarray(valueAt, end),
        isBucket: (bytes.readUInt32LE(at) & BUCKET_ELEMENT) !== 0,
        offset: offset + valueAt,
      };
    }
  }

  async #page(id: number): Promise<Page> {
    const { pageBytes, pages } = this.#meta;
    if (id < 2 || id >= pages)
      throw this.#damaged(this.#meta.root, `invalid reference to page ${id}`);
    const offset = id * pageBytes;
    const head = await this.#source.read(offset, pageBytes);
    const own = Number(head.readBigUInt64LE(0));
    if (own !== id) throw this.#damaged(id, `expected page ${id}, found page ${own}`);
    const overflow = head.readUInt32LE(12);
    if (overflow === 0) return { bytes: head, offset };
    if (id + overflow >= pages) throw this.#damaged(id, "a page is longer than the file");
    return { bytes: await this.#source.read(offset, (overflow + 1) * pageBytes), offset };
  }

  #damaged(page: number, what: string): Error {
    return damaged(this.#source.path, page * this.#meta.pageBytes, what);
  }
}

async function metaAt(source: PageSource, pageBytes: number): Promise<Meta | null> {
  const isSize = pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX;
  return isSize ? decodeMeta(await source.read(pageBytes, PAGE_BYTES_MIN)) : null;
}

/** Finds the second meta page by trying each page size, for when the first is damaged. */
async function findSecond(source: PageSource): Promise<Meta | null> {
  for (let size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) {
    const meta = await metaAt(source, size);
    if (meta?.pageBytes === size) return meta;
  }
  return null;
}
