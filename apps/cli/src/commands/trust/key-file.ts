import { createReadStream } from "node:fs";
import { CliError, messageOf } from "../../errors.js";

const KEY_BYTES_MAX = 64 * 1024;

/** Reads a key file, or standard input for `-`. */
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
  return new TextDecoder().decode(bytes);
}
