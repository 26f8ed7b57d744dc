// Finds the `flotilla …` commands in pages and source files, and checks them against the CLI.
import { type Command, Help } from "commander";
import { separatePassedOn } from "../src/command-line/passed-on.js";
import { normalizeOptions } from "../src/options/global-options.js";

/** A command as it is written, without the word `flotilla`. */
export interface Mention {
  readonly line: number;
  readonly words: readonly string[];
  /** It is part of a sentence, so English words may follow it. */
  readonly isProse: boolean;
  /** The reader is meant to run it. Other mentions may say that it is refused. */
  readonly isAdvice: boolean;
}

/** Not a path, a package, an option's value or the nftables table `inet flotilla`. */
const START = /(?<![\w/@.=-]|inet | --?[a-z][a-z-]* )flotilla (?=[a-z-])/g;
/** The labels of signatures and derived keys, a list of programs, and an example of a prefix. */
const NOT_A_COMMAND =
  /^(context renewal|key id|machines VALUE|peer authority|release 1|successor|transport|flotillad|dest)\b/;
/** Stands for a variable or a quoted value. */
const VALUE = "VALUE";
const END = /["'`()|;,<>#&\\]|[.:!?](?:\s|$)|\*\//;
/** These end a command in a sentence, and so does a verb such as "shows". */
const ENGLISH = new Set(
  (
    "a after again also an and are as at be because before but by can cannot command could did first " +
    "for from had has have here if in instead into is it itself later may must no not now of on " +
    "once only or should so than that the then there to until was when where which while will " +
    "with without would"
  ).split(" "),
);

function inLine(text: string, facts: Omit<Mention, "words">): Mention[] {
  return [...text.matchAll(START)].flatMap(({ 0: start, index }) => {
    const rest = text.slice(index + start.length).replaceAll(/\$\{[^{}]*\}/g, VALUE);
    if (NOT_A_COMMAND.test(rest)) return [];
    // In a sentence, a quote more often ends the string than begins an argument.
    const plain = facts.isProse ? rest : rest.replaceAll(/(?<=[\s=])("[^"]*"|'[^']*')/g, VALUE);
    const [command = ""] = plain.replaceAll(/(?<=\w),(?=\w)/g, "_").split(END);
    const words = command
      .replaceAll(/\[\w+\]/g, VALUE)
      .replaceAll(/[[\]]/g, "")
      .split(/\s+/)
      .filter(Boolean);
    const next = words.indexOf("flotilla");
    return { ...facts, words: next < 0 ? words : words.slice(0, next) };
  });
}

/** Returns the commands in the hints, help texts and comments of a source file. */
export function mentionsInSource(text: string): Mention[] {
  return text.split("\n").flatMap((line, index) => {
    const isComment = /^\s*(\/\/|\/?\*)/.test(line);
    return inLine(line, { line: index + 1, isProse: true, isAdvice: !isComment });
  });
}

/** Returns the commands in the code blocks and code spans of a Markdown page. */
export function mentionsInPage(text: string): Mention[] {
  const lineAt = (offset: number): number => text.slice(0, offset).split("\n").length;
  const code = text.matchAll(/^ *```(\w*)\n(.*?)^ *```|`([^`]+)`/gms);
  return [...code].flatMap(({ 1: language, 2: block, 3: span = "", index }) => {
    if (!(block ?? span).includes("flotilla")) return [];
    const first = lineAt(index);
    if (block === undefined) {
      const isProse = !span.startsWith("flotilla ");
      return inLine(span.replaceAll(/\s+/g, " "), { line: first, isProse, isAdvice: false });
    }
    const lines = block.split("\n");
    return lines.flatMap((line, at) => {
      let whole = line;
      for (let next = at + 1; whole.endsWith("\\"); next++) {
        whole = whole.slice(0, -1) + lines[next];
      }
      const isTyped = line.startsWith("$ ") || (language === "sh" && !/#.*flotilla /.test(line));
      return inLine(whole, { line: first + 1 + at, isProse: !isTyped, isAdvice: true });
    });
  });
}

const isNamed = (command: Command, word: string): boolean =>
  command.name() === word || command.aliases().includes(word);

/** Commander has no public way to read this. */
const defaultOf = (command: Command): Command | undefined =>
  command.commands.find((one) => one.name() === Reflect.get(command, "_defaultCommandName"));

/** Returns what is wrong with a command's verbs and options. Its arguments are not checked. */
export function problemOf(program: Command, mention: Mention): string | undefined {
  const { isProse, isAdvice } = mention;
  const stop = isProse ? mention.words.findIndex((word) => ENGLISH.has(word)) : -1;
  const given = stop < 0 ? mention.words : mention.words.slice(0, stop);
  const words = normalizeOptions(separatePassedOn(program, given));
  const path = [program];
  for (let word = words.shift(); word !== undefined && word !== "--"; word = words.shift()) {
    const [command = program] = path;
    if (/^--?[a-zA-Z]/.test(word)) {
      const [name = ""] = word.split("=");
      if (name === "--help" || name === "-h" || name.includes(VALUE)) continue;
      const flag = name.startsWith("--") ? name : name.slice(0, 2);
      const owners = [defaultOf(command) ?? [], path].flat();
      const option = owners
        .flatMap(({ options }) => options)
        .find(({ long, short }) => long === flag || short === flag);
      if (option === undefined) return `${command.name()} has no option ${flag}`;
      // Commander has one listener for each option, and refuseDockerOptions adds another.
      const listeners = (command as unknown as NodeJS.EventEmitter).listenerCount(
        `option:${option.name()}`,
      );
      if (isAdvice && option.hidden && listeners > 1) return `${command.name()} refuses ${flag}`;
      if (word === flag && option.required) words.shift();
      else if (flag !== name && !option.required) words.unshift(`-${word.slice(2)}`);
      continue;
    }
    const isVerbOfSentence = isProse && /^[a-z]+(s|ed)$/.test(word);
    if (command.commands.length === 0) {
      if (isVerbOfSentence) break;
      continue;
    }
    // A placeholder hides which command follows. `flotilla help` takes commands and topics.
    if (!/^[a-z][a-z-]*$/.test(word) || word === "help") break;
    const verb = command.commands.find((one) => isNamed(one, word));
    const fallback = defaultOf(command);
    if (verb !== undefined) {
      const isRefused =
        command.name() === "compose" && !new Help().visibleCommands(command).includes(verb);
      if (isRefused) return isAdvice ? `compose refuses ${word}` : undefined;
      path.unshift(verb);
    } else if (isVerbOfSentence && command !== program && word !== mention.words.at(-1)) break;
    else if (fallback?.registeredArguments.length) path.unshift(fallback);
    else return `${command.name()} has no command ${word}`;
  }
  return undefined;
}
