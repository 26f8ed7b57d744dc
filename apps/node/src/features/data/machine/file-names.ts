// A file's name is bytes, and an application may write any. Node would replace those that are not UTF-8,
// and then not find the file. Here, each such byte is a lone surrogate in a string, as in Python's PEP 383.
import { isUtf8 } from "node:buffer";
import { readdir } from "node:fs/promises";
import { ifMissing, type Program, startProgram } from "../../volumes/index.js";

const XARGS_COMMAND_FAILED = 123;
const ESCAPE_BASE = 0xdc00;
const ESCAPED = /[\udc80-\udcff]/u;

/** Lists a directory, which may be missing. Pass paths with these names through {@link systemPath}. */
export async function namesIn(directory: string): Promise<string[]> {
  const listing = readdir(systemPath(directory), { encoding: "buffer" });
  return (await listing.catch(ifMissing([]))).map((name) =>
    isUtf8(name)
      ? name.toString("utf8")
      : String.fromCharCode(
          ...Array.from(name, (byte) => (byte < 0x80 ? byte : ESCAPE_BASE + byte)),
        ),
  );
}

/** Returns a path in the form that `node:fs` takes. */
export function systemPath(path: string): string | Buffer {
  return ESCAPED.test(path) ? bytesOf(path) : path;
}

/** Runs a command, with paths as its last arguments. They must fit on one command line. */
export async function runOnPaths(
  command: readonly string[],
  paths: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { stdout, done } = startOnPaths(command, paths, signal);
  stdout.resume();
  await done;
}

/** Like {@link runOnPaths}, but the caller reads the output. With `mayFail`, the status 1 is no error. */
export function startOnPaths(
  command: readonly string[],
  paths: readonly string[],
  signal: AbortSignal,
  { mayFail = false } = {},
): Omit<Program, "stdin"> {
  if (!paths.some((path) => ESCAPED.test(path))) {
    const program = startProgram([...command, ...paths], signal, mayFail ? [0, 1] : [0]);
    program.stdin.end();
    return program;
  }
  // Node can pass only UTF-8 as an argument.
  const accepted = mayFail ? [0, XARGS_COMMAND_FAILED] : [0];
  const program = startProgram(["xargs", "-0", ...command], signal, accepted);
  program.stdin.end(bytesOf(paths.map((path) => `${path}\0`).join("")));
  return program;
}

function bytesOf(text: string): Buffer {
  const parts = Array.from(text, (character) =>
    ESCAPED.test(character)
      ? Buffer.of(character.charCodeAt(0) - ESCAPE_BASE)
      : Buffer.from(character, "utf8"),
  );
  return Buffer.concat(parts);
}
