import { beginsWith } from "../syntax/character-codes.js";
import { simplifyPath } from "../values/exec.js";
import { type IsPlain, isPlainPath, isPlainWord } from "./plain.js";
import { oneOf } from "./scalar-types.js";
import type { ValueContext, ValueType } from "./value-type.js";

const OUTPUTS = [
  "inherit",
  "null",
  "tty",
  "journal",
  "kmsg",
  "journal+console",
  "kmsg+console",
  "socket",
] as const;

const outputWord = oneOf("output type", OUTPUTS);

const isOutput = isPlainWord(OUTPUTS);

/** `file:`, `append:` or `truncate:`, followed by a path. */
const isFile: IsPlain = (codes, from, to, known) => {
  const mode = FILE_MODES.find((one) => beginsWith(one, codes, from, to));
  return mode !== undefined && isPlainPath(codes, from + mode.length, to, known);
};

const FILE_MODES = ["file:", "append:", "truncate:"];

/** `journal`, `null`, `file:/path`, `append:/path`, `truncate:/path`, `fd:name`, … */
export const output: ValueType<string> = {
  name: "output type",
  empty: "refuse",
  list: false,
  isPlain: (codes, from, to, known) => isOutput(codes, from, to) || isFile(codes, from, to, known),
  words: [...OUTPUTS, "file:", "append:", "truncate:", "fd:"],
  read: (value, context) => {
    if (value.startsWith("syslog")) {
      const message = `${JSON.stringify(value)} is obsolete: output goes to the journal.`;
      const now = value.replace("syslog", "journal");
      context.report({ code: "deprecated", message, hint: `Write ${now}.` });
      return now;
    }
    if (value === "fd" || value.startsWith("fd:")) return context.expand(value);
    if (value.startsWith("/")) {
      const message = `${JSON.stringify(value)} is not an output type.`;
      const replacement = `append:${value}`;
      const hint = `Write ${replacement} to append, or use file: or truncate: to overwrite.`;
      return context.report({ message, hint, replacement });
    }
    if (/^(file|append|truncate):/.test(value)) return toFile(value, context);
    if (/^(file|append|truncate)$/.test(value)) {
      const message = `${JSON.stringify(value)} needs a file path.`;
      return context.report({ message, hint: `Write ${value}:/path.` });
    }
    return outputWord.read(value, context);
  },
};

/** StandardInput=. */
export const input: ValueType<string> = {
  name: "input type",
  empty: "refuse",
  list: false,
  isPlain: isPlainWord(["null", "tty", "tty-force", "tty-fail", "socket", "data"]),
  read: (value, context) => {
    if (value === "fd" || value.startsWith("fd:")) return context.expand(value);
    if (value.startsWith("file:")) return toFile(value, context);
    return inputWord.read(value, context);
  },
};

const inputWord = oneOf("input type", [
  "null",
  "tty",
  "tty-force",
  "tty-fail",
  "socket",
  "data",
  "file:",
] as const);

function toFile(value: string, context: ValueContext): string | undefined {
  const match = /^(file|append|truncate):(.*)$/s.exec(value);
  if (match === null) return undefined;
  const file = context.expand(match[2]!);
  if (file === undefined) return undefined;
  if (file.startsWith("/")) return `${match[1]}:${simplifyPath(file)}`;
  const message = `${JSON.stringify(file)} is not an absolute path.`;
  return context.report({ code: "relative-path", message, hint: "Begin it with /." });
}
