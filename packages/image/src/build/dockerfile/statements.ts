/**
 * Splits a Dockerfile into statements by BuildKit's rules. The dockerfile-ast package is not used,
 * because it takes a quoted `<<` for a heredoc and then silently drops the rest of the file.
 */

import { at, quote, type SourceLocation, syntaxError } from "./errors.js";
import { firstWord, splitWords, unquote } from "./words.js";

/** Maximum size of a Dockerfile or an ignore file. */
export const DOCKERFILE_BYTES_MAX: number = 1024 * 1024;

/** A here-document of RUN, COPY or ADD. */
export interface Heredoc {
  /** The word that introduces it, such as `<<-"EOF"`. */
  readonly marker: string;
  readonly name: string;
  /** The lines of the body. `<<-` has removed their leading tabs. */
  readonly content: string;
  /** False if the name is quoted. */
  readonly expands: boolean;
}

/** One instruction, with continuation lines joined and comments removed. */
export interface Statement extends SourceLocation {
  /** In upper case. */
  readonly keyword: string;
  readonly rest: string;
  readonly heredocs: readonly Heredoc[];
  /** `\`, unless the `escape` directive changes it. */
  readonly escapeCharacter: string;
}

/** Splits text into lines, whatever its line endings. */
export function splitLines(text: string): string[] {
  return text.split(text.includes("\n") ? /\r{0,2}\n/ : "\r");
}

function readEscapeDirective(lines: readonly string[], file: string): string {
  const seen = new Map<string, string>();
  for (const [index, text] of lines.entries()) {
    const [, key, value] = /^#\s*(syntax|escape|check)\s*=\s*(\S.*)$/i.exec(text.trim()) ?? [];
    if (key === undefined || value === undefined) break;
    const name = key.toLowerCase();
    at({ file, line: index + 1 }, () => {
      if (seen.has(name)) throw syntaxError(`the ${name} directive appears twice`);
      if (name === "escape" && value !== "\\" && value !== "`") {
        throw syntaxError(`invalid escape character ${quote(value)}`, "use \\ or `");
      }
    });
    seen.set(name, value);
  }
  return seen.get("escape") ?? "\\";
}

/** Splits into words and keeps `<< NAME` together as `<<NAME`. */
export function splitHeredocWords(text: string): string[] {
  const words: string[] = [];
  for (const word of splitWords(text, "\\")) {
    if (/^\d*<<-?$/.test(words.at(-1) ?? "")) words[words.length - 1] += word;
    else words.push(word);
  }
  return words;
}

function heredocMarkers(text: string): string[] {
  if (!/^(?:ONBUILD\s+)?(?:RUN|COPY|ADD)\s/i.test(text) || !text.includes("<<")) return [];
  // A shift inside shell arithmetic is not a heredoc.
  const words = splitHeredocWords(text.replace(/\$\(\([^()]*\)\)/g, "0"));
  return words.filter((word) => /^\d*<<-?[^<]+$/.test(word));
}

class LineReader {
  readonly #lines: readonly string[];
  /** The number of lines that were read. */
  position = 0;

  constructor(lines: readonly string[]) {
    this.#lines = lines;
  }

  /** Returns the next line that is neither blank nor a comment. */
  nextCode(): string | undefined {
    for (;;) {
      const line = this.#lines[this.position++];
      if (line === undefined || !/^\s*(?:#|$)/.test(line)) return line;
    }
  }

  joinContinuations(first: string, escapeCharacter: string): string {
    let text = "";
    for (let line: string | undefined = first; line !== undefined; line = this.nextCode()) {
      const trimmed = line.trimEnd();
      if (trimmed.at(-1) !== escapeCharacter || trimmed.at(-2) === escapeCharacter) {
        return (text + line).trim();
      }
      text += trimmed.slice(0, -1);
    }
    return text.trim();
  }

  heredoc(marker: string): Heredoc {
    const word = marker.replace(/^\d*<<-?/, "");
    const name = unquote(word);
    const stripsTabs = /^\d*<<-/.test(marker);
    let content = "";
    for (;;) {
      const raw = this.#lines[this.position++];
      if (raw === undefined) {
        throw syntaxError(
          `the heredoc ${quote(name)} does not end`,
          `add a line that contains only ${name}, without spaces around it`,
        );
      }
      const line = stripsTabs ? raw.replace(/^\t+/, "") : raw;
      if (line === name) return { marker, name, content, expands: name === word };
      content += `${line}\n`;
    }
  }
}

/** Splits a Dockerfile into statements. `file` names it in errors. */
export function readStatements(content: string, file: string): Statement[] {
  const lines = splitLines(content);
  const escapeCharacter = readEscapeDirective(lines, file);
  const reader = new LineReader(lines);
  const statements: Statement[] = [];
  for (let first = reader.nextCode(); first !== undefined; first = reader.nextCode()) {
    const location = { file, line: reader.position };
    const text = reader.joinContinuations(first, escapeCharacter);
    if (text === "") continue;
    const [keyword, rest] = firstWord(text);
    const heredocs = at(location, () => {
      if (text.includes("\0")) throw syntaxError("the line contains a NUL byte");
      return heredocMarkers(text).map((marker) => reader.heredoc(marker));
    });
    statements.push({
      ...location,
      keyword: keyword.toUpperCase(),
      rest,
      heredocs,
      escapeCharacter,
    });
  }
  return statements;
}

/** Formats a statement with its heredocs, so that it parses again or runs in a shell. */
export function withHeredocs(text: string, heredocs: readonly Heredoc[]): string {
  return [text, ...heredocs.map(({ content, name }) => content + name)].join("\n");
}
