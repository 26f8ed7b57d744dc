import { type Readable, Transform } from "node:stream";
import { StringDecoder } from "node:string_decoder";

/**
 * Returns the lines of a UTF-8 stream as strings, without their `\n` or `\r\n`. Use it for data instead of
 * `node:readline`, which also ends a line at `\r`, U+2028 and U+2029. File names and JSON may contain those.
 */
export function splitLines(input: Readable): Readable & AsyncIterable<string> {
  const decoder = new StringDecoder();
  let rest = "";
  const lines = new Transform({
    readableObjectMode: true,
    transform(chunk: Buffer, _encoding, done) {
      const parts = decoder.write(chunk).split("\n");
      parts[0] = rest + parts[0];
      rest = parts.pop() ?? "";
      for (const line of parts) this.push(line.endsWith("\r") ? line.slice(0, -1) : line);
      done();
    },
    flush(done) {
      const last = rest + decoder.end();
      done(null, last === "" ? undefined : last);
    },
  });
  return input.on("error", (error) => lines.destroy(error)).pipe(lines);
}
