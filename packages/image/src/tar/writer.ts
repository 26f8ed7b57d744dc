import type { ByteString } from "../system/bytes.js";
import { BLOCK, checksumOf, PAX_XATTR, paddingOf, type TarHeader, TYPE_FLAGS } from "./header.js";

/** Returns the zero bytes that follow content of this size. */
export function encodePadding(size: number): Buffer {
  return Buffer.alloc(paddingOf(size));
}

/** Returns the two zero blocks that end an archive. */
export function encodeEnd(): Buffer {
  return Buffer.alloc(2 * BLOCK);
}

/** Encodes a ustar header, preceded by PAX records for everything that ustar cannot hold. */
export function encodeHeader(header: TarHeader): Buffer {
  const records: ByteString[] = [];
  const block = encodeBlock(header, TYPE_FLAGS[header.type], records);
  for (const name of [...(header.xattrs?.keys() ?? [])].sort()) {
    records.push(paxRecord(PAX_XATTR + name, header.xattrs!.get(name)!));
  }
  if (records.length === 0) return block;
  const data = Buffer.from(records.join(""), "latin1");
  const extension = { path: "PaxHeader", mode: 0o644, uid: 0, gid: 0, mtime: 0, size: data.length };
  return Buffer.concat([encodeBlock(extension, "x", []), data, encodePadding(data.length), block]);
}

/** A record starts with its own length, which includes the digits of that length. */
function paxRecord(key: ByteString, value: ByteString): ByteString {
  const rest = ` ${key}=${value}\n`;
  const estimate = rest.length + String(rest.length).length;
  return `${rest.length + String(estimate).length}${rest}`;
}

function encodeBlock(
  header: Omit<TarHeader, "type">,
  flag: string,
  overflow: ByteString[],
): Buffer {
  const block = Buffer.alloc(BLOCK);
  const text = (key: string, value: ByteString, start: number): void => {
    if (value.length > 100) overflow.push(paxRecord(key, value));
    block.write(value, start, 100, "latin1");
  };
  const octal = (key: string, value: number, start: number, length: number): void => {
    const fits = value >= 0 && value < 8 ** (length - 1);
    if (!fits) overflow.push(paxRecord(key, String(value)));
    block.write((fits ? value : 0).toString(8).padStart(length - 1, "0"), start, "latin1");
  };
  text("path", flag === TYPE_FLAGS.directory ? `${header.path}/` : header.path, 0);
  octal("mode", header.mode, 100, 8);
  octal("uid", header.uid, 108, 8);
  octal("gid", header.gid, 116, 8);
  octal("size", header.size, 124, 12);
  octal("mtime", header.mtime, 136, 12);
  block.write(flag, 156, "latin1");
  text("linkpath", header.linkTarget ?? "", 157);
  block.write("ustar\u000000", 257, "latin1");
  octal("devmajor", header.major ?? 0, 329, 8);
  octal("devminor", header.minor ?? 0, 337, 8);
  block.write(`${checksumOf(block).toString(8).padStart(6, "0")}\0 `, 148, "latin1");
  return block;
}
