import type { Healthcheck } from "../../oci/types.js";
import { at, quote, syntaxError } from "./errors.js";
import { type Flags, parseFlags } from "./flags.js";
import { parseHealthcheck } from "./healthcheck.js";
import { type MountFlag, parseMount } from "./mount.js";
import { type Heredoc, type Statement, splitHeredocWords, withHeredocs } from "./statements.js";
import { firstWord, parseJsonArray, splitWords } from "./words.js";

/** The exec form as an array, or the shell form as a string. */
export type Command = readonly string[] | string;

type Arguments =
  | { keyword: "FROM"; image: string; name: string | undefined }
  | { keyword: "ARG"; pairs: readonly (readonly [string, string | undefined])[] }
  | { keyword: "ENV" | "LABEL"; pairs: readonly (readonly [string, string])[] }
  | { keyword: "RUN"; command: Command; mounts: readonly MountFlag[]; refusal?: unknown }
  | { keyword: "COPY" | "ADD"; sources: readonly (string | Heredoc)[]; destination: string }
  | { keyword: "CMD" | "ENTRYPOINT"; command: Command }
  | { keyword: "SHELL" | "EXPOSE" | "VOLUME"; words: readonly string[] }
  | { keyword: "WORKDIR" | "USER" | "STOPSIGNAL" | "MAINTAINER" | "ONBUILD"; value: string }
  | { keyword: "HEALTHCHECK"; check: Healthcheck };

/** A parsed instruction. Variables in its arguments are expanded when it runs. */
export type Instruction = Statement &
  Readonly<Arguments> & {
    readonly flags: Flags;
    /** It comes from an ONBUILD instruction of the base image. */
    readonly isTrigger?: boolean;
  };

/** The instructions with one of the given keywords. */
export type InstructionOf<Keyword extends Instruction["keyword"]> = Instruction & {
  readonly keyword: Keyword;
};

function splitPair(word: string): [string, string | undefined] {
  const equals = word.indexOf("=");
  if (equals === 0) throw syntaxError(`missing name before ${quote(word)}`);
  return equals < 0 ? [word, undefined] : [word.slice(0, equals), word.slice(equals + 1)];
}

function parsePairs({ keyword, escapeCharacter }: Statement, text: string): [string, string][] {
  const words = splitWords(text, escapeCharacter);
  if (!words[0]!.includes("=")) {
    if (words.length === 1) throw syntaxError(`${keyword} needs NAME=VALUE`);
    return [[words[0]!, text.slice(words[0]!.length).trimStart()]];
  }
  return words.map((word) => {
    const [name, value] = splitPair(word);
    if (value !== undefined) return [name, value];
    throw syntaxError(`expected NAME=VALUE, found ${quote(word)}`, "quote values with spaces");
  });
}

function parseFrom(text: string): Arguments {
  const [image = "", as, name, ...extra] = text.split(/\s+/);
  if (as !== undefined && (as.toUpperCase() !== "AS" || name === undefined || extra.length > 0)) {
    throw syntaxError("FROM needs IMAGE or IMAGE AS NAME");
  }
  if (name !== undefined && !/^[a-z][\w.-]*$/i.test(name)) {
    throw syntaxError(
      `invalid stage name ${quote(name)}`,
      'start with a letter, and use letters, digits, "_", "." and "-"',
    );
  }
  return { keyword: "FROM", image, name: name?.toLowerCase() };
}

function parseCopy(statement: Statement, keyword: "COPY" | "ADD", text: string): Arguments {
  const heredocs = [...statement.heredocs];
  const words =
    parseJsonArray(text) ??
    (heredocs.length > 0 ? splitHeredocWords(text) : splitWords(text, statement.escapeCharacter));
  const sources = words.map((word) => (word === heredocs[0]?.marker ? heredocs.shift()! : word));
  const destination = sources.pop();
  if (sources.length === 0 || typeof destination !== "string") {
    throw syntaxError(`${keyword} needs at least one source and a destination`);
  }
  return { keyword, sources, destination };
}

function parseRunFlags(flags: Flags): MountFlag[] {
  const security = flags.get("security")?.[0] ?? "sandbox";
  if (security !== "sandbox") throw syntaxError(`unsupported security mode ${quote(security)}`);
  if (flags.has("device")) throw syntaxError('RUN does not support the flag "--device"');
  return (flags.get("mount") ?? []).map(parseMount);
}

/**
 * Throws if an instruction uses a feature that this builder lacks. Parsing accepts such features,
 * because their stage may never be built.
 */
export function requireSupported(instruction: Instruction): void {
  if (instruction.keyword === "RUN" && instruction.refusal) throw instruction.refusal;
}

function parseTrigger(statement: Statement, text: string): Arguments {
  const [word, rest] = firstWord(text);
  const keyword = word.toUpperCase();
  if (["ONBUILD", "FROM", "MAINTAINER"].includes(keyword)) {
    throw syntaxError(`${keyword} is not allowed after ONBUILD`);
  }
  parseInstruction({ ...statement, keyword, rest });
  return { keyword: "ONBUILD", value: withHeredocs(text, statement.heredocs) };
}

function parseArguments(statement: Statement, flags: Flags, text: string): Arguments {
  const { keyword, escapeCharacter } = statement;
  const required = () => {
    if (text === "") throw syntaxError(`${keyword} needs an argument`);
    return text;
  };
  switch (keyword) {
    case "FROM":
      return parseFrom(required());
    case "ARG":
      return { keyword, pairs: splitWords(required(), escapeCharacter).map(splitPair) };
    case "ENV":
    case "LABEL":
      return { keyword, pairs: parsePairs(statement, required()) };
    case "RUN": {
      const command = parseJsonArray(required()) ?? text;
      if (command.length === 0) throw syntaxError("RUN needs a command");
      try {
        return { keyword, command, mounts: parseRunFlags(flags) };
      } catch (refusal) {
        return { keyword, command, mounts: [], refusal };
      }
    }
    case "COPY":
    case "ADD":
      return parseCopy(statement, keyword, text);
    case "CMD":
    case "ENTRYPOINT":
      return { keyword, command: text === "" ? [] : (parseJsonArray(text) ?? text) };
    case "SHELL": {
      const words = parseJsonArray(text);
      if (words?.length) return { keyword, words };
      throw syntaxError("SHELL needs a JSON array", 'write SHELL ["/bin/bash", "-c"]');
    }
    case "EXPOSE":
      return { keyword, words: splitWords(required(), escapeCharacter) };
    case "VOLUME":
      return { keyword, words: parseJsonArray(text) ?? splitWords(required(), escapeCharacter) };
    case "WORKDIR":
    case "USER":
    case "STOPSIGNAL":
    case "MAINTAINER":
      return { keyword, value: required() };
    case "HEALTHCHECK":
      return { keyword, check: parseHealthcheck(flags, text) };
    case "ONBUILD":
      return parseTrigger(statement, required());
    default:
      throw syntaxError(
        `unknown instruction ${quote(keyword)}`,
        `if this continues the line above, end that line with ${escapeCharacter}`,
      );
  }
}

/** Parses a statement's flags and arguments. */
export function parseInstruction(statement: Statement): Instruction {
  return at(statement, () => {
    const { flags, rest } = parseFlags(statement.keyword, statement.rest);
    return { ...statement, flags, ...parseArguments(statement, flags, rest) };
  });
}

/** Formats an instruction on one line, without heredoc bodies. */
export function formatInstruction({ keyword, rest }: Statement): string {
  return `${keyword} ${rest}`.replace(/\s+/g, " ");
}
