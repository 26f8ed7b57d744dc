import { createReadStream } from "node:fs";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import { userText } from "../../user-text.js";

const KEY_BYTES_MAX = 64 * 1024;

/** Reads a key file, or standard input for `-`. A binary OpenPGP key gets ASCII armor. */
export async function readKeyFile(path: string): Promise<string> {
  let bytes = Buffer.alloc(0);
  try {
    for await (const chunk of path === "-" ? process.stdin : createReadStream(path)) {
      bytes = Buffer.concat([bytes, chunk as Buffer]);
      if (bytes.length > KEY_BYTES_MAX) throw new Error("a key file has at most 64 KiB");
    }
  } catch (error) {
    throw new CliError(`cannot read the key ${path}: ${messageOf(error)}`);
  }
  // A binary OpenPGP packet has its high bit set, as has only the byte order mark of a text key.
  if ((bytes[0] ?? 0) < 0x80 || bytes[0] === 0xef) return userText(bytes, path);
  const { readOpenPgpKeys } = await import("@flotilla/image/aci");
  return (await readOpenPgpKeys(bytes)).map(({ key }) => key).join("");
}
