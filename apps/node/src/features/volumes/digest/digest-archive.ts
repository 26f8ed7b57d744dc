import { createHash } from "node:crypto";

const BLOCK = 512;
const SIZE_FIELD = [124, 136] as const;
const TYPE_OFFSET = 156;
const EXTENDED_HEADER = "x".charCodeAt(0);
/** A copy has new access and change times. The plain header has the modification time in seconds. */
const IGNORED = /^(?:atime|ctime|mtime)=/;

/**
 * Hashes a POSIX tar archive so that two equal directories give the same digest. The plain bytes would
 * not: file systems list extended attributes in different orders.
 */
export async function digestArchive(archive: AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash("sha256");
  let pending: Buffer = Buffer.alloc(0);
  /** The bytes of the current member's content that have yet to come. */
  let contentLeft = 0;
  let largeSize: number | undefined;
  for await (const chunk of archive) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    for (;;) {
      const content = pending.subarray(0, contentLeft);
      hash.update(content);
      contentLeft -= content.length;
      pending = pending.subarray(content.length);
      if (pending.length < BLOCK) break;
      const header = pending.subarray(0, BLOCK);
      const size = Number.parseInt(header.toString("latin1", ...SIZE_FIELD), 8) || 0;
      if (header[TYPE_OFFSET] !== EXTENDED_HEADER) {
        if (header.some((byte) => byte !== 0)) hash.update(header);
        contentLeft = padded(largeSize ?? size);
        largeSize = undefined;
        pending = pending.subarray(BLOCK);
        continue;
      }
      if (pending.length < BLOCK + padded(size)) break;
      const records = splitRecords(pending.toString("latin1", BLOCK, BLOCK + size));
      for (const record of records.filter((one) => !IGNORED.test(one)).sort()) {
        hash.update(`${record.length} ${record}`, "latin1");
        if (record.startsWith("size=")) largeSize = Number(record.slice("size=".length));
      }
      pending = pending.subarray(BLOCK + padded(size));
    }
  }
  return `sha256:${hash.digest("hex")}`;
}

function padded(size: number): number {
  return Math.ceil(size / BLOCK) * BLOCK;
}

/** Each record is `LENGTH KEY=VALUE\n`, and its length counts all of that. */
function splitRecords(text: string): string[] {
  const records: string[] = [];
  for (let at = 0; at < text.length; ) {
    const space = text.indexOf(" ", at);
    const end = at + Number(text.slice(at, space));
    if (space === -1 || !(end > space))
      throw new Error("the archive has a damaged extended header");
    records.push(text.slice(space + 1, end - 1));
    at = end;
  }
  return records;
}
