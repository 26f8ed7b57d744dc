import { createHash, type Hash } from "node:crypto";

const BLOCK = 512;
const NAME_FIELD = [0, 100] as const;
const SIZE_FIELD = [124, 136] as const;
const TYPE_OFFSET = 156;
const EXTENDED_HEADER = "x".charCodeAt(0);
/** A copy has new access and change times. The plain header has the modification time in seconds. */
const IGNORED = /^(?:atime|ctime|mtime)=/;

/** Some bytes of an archive that are the same for equal directories. */
interface Part {
  readonly bytes: Buffer;
  /** Present in the first part of a member. Each character stands for one byte. */
  readonly name?: string;
}

/**
 * Hashes a POSIX tar archive so that two equal directories give the same digest. The plain bytes would
 * not: file systems list extended attributes in different orders.
 */
export async function digestArchive(archive: AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash("sha256");
  for await (const { bytes } of partsOf(archive)) hash.update(bytes);
  return `sha256:${hash.digest("hex")}`;
}

/** Like {@link digestArchive}, but yields a digest for each member. */
export async function* digestMembers(
  archive: AsyncIterable<Buffer>,
): AsyncGenerator<[name: string, digest: string]> {
  let member: { readonly name: string; readonly hash: Hash } | undefined;
  for await (const { bytes, name } of partsOf(archive)) {
    if (name !== undefined) {
      if (member) yield [member.name, member.hash.digest("base64")];
      member = { name, hash: createHash("sha256") };
    }
    member?.hash.update(bytes);
  }
  if (member) yield [member.name, member.hash.digest("base64")];
}

async function* partsOf(archive: AsyncIterable<Buffer>): AsyncGenerator<Part> {
  let pending: Buffer = Buffer.alloc(0);
  /** The bytes of the current member's content that have yet to come. */
  let contentLeft = 0;
  /** The extended header of the next member. */
  let records: string[] = [];
  for await (const chunk of archive) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    for (;;) {
      const content = pending.subarray(0, contentLeft);
      if (content.length > 0) yield { bytes: content };
      contentLeft -= content.length;
      pending = pending.subarray(content.length);
      if (pending.length < BLOCK) break;

      const header = pending.subarray(0, BLOCK);
      const size = Number.parseInt(header.toString("latin1", ...SIZE_FIELD), 8) || 0;
      if (header[TYPE_OFFSET] === EXTENDED_HEADER) {
        if (pending.length < BLOCK + padded(size)) break;
        records = splitRecords(pending.toString("latin1", BLOCK, BLOCK + size));
        pending = pending.subarray(BLOCK + padded(size));
        continue;
      }

      if (header.some((byte) => byte !== 0)) yield firstPart(header, records);
      contentLeft = padded(Number(recordValue(records, "size") ?? size));
      records = [];
      pending = pending.subarray(BLOCK);
    }
  }
}

function firstPart(header: Buffer, records: readonly string[]): Part {
  const relevant = records.filter((record) => !IGNORED.test(record)).sort();
  const text = relevant.map((record) => `${record.length} ${record}`).join("");
  const [shortName = ""] = header.toString("latin1", ...NAME_FIELD).split("\0");
  return {
    bytes: Buffer.concat([Buffer.from(text, "latin1"), header]),
    name: recordValue(records, "path") ?? shortName,
  };
}

function recordValue(records: readonly string[], key: string): string | undefined {
  return records.find((record) => record.startsWith(`${key}=`))?.slice(key.length + 1);
}

function padded(size: number): number {
  return Math.ceil(size / BLOCK) * BLOCK;
}

/** Each record is `LENGTH KEY=VALUE\n`, and its length counts all of that. */
function splitRecords(text: string): string[] {
  const records: string[] = [];
  for (let at = 0; at < text.length;) {
    const space = text.indexOf(" ", at);
    const end = at + Number(text.slice(at, space));
    if (space === -1 || !(end > space))
      throw new Error("the archive has a damaged extended header");
    records.push(text.slice(space + 1, end - 1));
    at = end;
  }
  return records;
}
