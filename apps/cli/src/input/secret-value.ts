import { createReadStream } from "node:fs";
import { messageOf, SECRET_BYTES_MAX } from "@flotilla/internal";
import { CliError } from "../errors.js";
import { standardInput } from "../standard-streams.js";

/** Reads a file, or standard input for `-`, byte for byte. Stops as soon as it exceeds the limit. */
export async function readValue(file: string, note: (line: string) => void): Promise<Buffer> {
  if (file === "-" && process.stdin.isTTY) note("Type the value, then press Ctrl-D twice.");
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    const stream = file === "-" ? standardInput() : createReadStream(file);
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      size += chunk.length;
      if (size > SECRET_BYTES_MAX) break;
    }
  } catch (error) {
    // A value that was given in place of the file must not end up in a CI log.
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    throw new CliError(
      `cannot read the file: ${isMissing ? "it does not exist" : messageOf(error)}`,
      {
        hint: "give the path of a file that holds the value, or - to read standard input",
      },
    );
  }
  if (size <= SECRET_BYTES_MAX) return Buffer.concat(chunks);
  const source = file === "-" ? "standard input" : file;
  throw new CliError(`${source} is larger than the limit of ${SECRET_BYTES_MAX / 1024} KiB`, {
    hint: "put large files into an image",
  });
}
