/**
 * Finds the writable mounts in a directory's files, before its subdirectories are entered. It goes by the
 * text, and also counts a line that a drop-in resets, so that no planted file can hide a mount.
 */
import { join, resolve } from "node:path";
import { type AssignmentNode, parseBoolean, parseUnitFile, splitWords } from "@flotilla/units";
import { DATA_DIRECTORY, DIRECTORIES } from "../directories.js";
import { unquoted } from "../draft.js";
import { entriesOf, textOf } from "../listing.js";
import type { WrittenPath } from "./written-paths.js";

const MOUNTING_FILE = /^[^.].*\.(?:container|pod|volume|service)$/;
const DROP_IN_DIRECTORY = /(?:^|\.)(?:container|pod|volume|service)\.d$/;

/** Lists the paths that the units and drop-ins of one directory let containers write to. */
export function declaredWrites(directory: string): WrittenPath[] {
  const entries = entriesOf(directory);
  const dropIns = entries
    .filter((entry) => DROP_IN_DIRECTORY.test(entry))
    .flatMap((entry) => entriesOf(join(directory, entry)).map((name) => join(entry, name)))
    .filter((name) => name.endsWith(".conf"));

  return [...entries.filter((entry) => MOUNTING_FILE.test(entry)), ...dropIns].flatMap((name) => {
    const path = join(directory, name);
    const file = parseUnitFile(textOf(path) ?? "");
    return file.assignments.flatMap((line) => {
      const writer = `${path}:${line.valueSpan.start.line}`;
      return writtenSources(line).flatMap((source) => asPath(source, directory, writer));
    });
  });
}

function writtenSources({ section, key, value }: AssignmentNode): string[] {
  if (section === "Volume") return key === "Device" ? [unquoted(value)] : [];
  if (key === "Volume") return sourceOfVolume(unquoted(value));
  if (key !== "Mount" && key !== "PodmanArgs") return [];

  const words = splitWords(value, { relaxEscapes: true, relaxQuotes: true });
  if (key === "Mount") return words.flatMap(sourceOfMount);
  return words.flatMap((word, index) => {
    const [, option, attached] = /^(-v|--volume|--mount)=?(.*)$/s.exec(word) ?? [];
    if (option === undefined) return [];
    const given = attached || (words[index + 1] ?? "");
    return option === "--mount" ? sourceOfMount(given) : sourceOfVolume(given);
  });
}

function sourceOfVolume(text: string): string[] {
  const [source = "", target, options = ""] = text.split(":");
  return target === undefined || options.split(",").includes("ro") ? [] : [source];
}

function sourceOfMount(text: string): string[] {
  const fields = text.split(",").map((field) => field.split(/=(.*)/s));
  const isReadOnly = fields.some(([name, flag = "true"]) => {
    if (name === "rw") return parseBoolean(flag) === false;
    return (name === "ro" || name === "readonly") && parseBoolean(flag) === true;
  });
  const [, source] = fields.find(([name]) => name === "source" || name === "src") ?? [];
  return isReadOnly || source === undefined ? [] : [source];
}

/** A path with a variable or an instance may be any that has the same beginning. */
function asPath(source: string, directory: string, writer: string): WrittenPath[] {
  const directories: Readonly<Record<string, string>> = DIRECTORIES;
  const expanded = source
    .replace(/^\$\{HOME\}/, "%h")
    .replace(/^%D/, DATA_DIRECTORY)
    .replace(/^%(\w)/, (written, letter: string) => directories[letter] ?? written);
  if (!/^[./]/.test(expanded)) return [];

  const [known = ""] = expanded.split(/[%$]/, 1);
  // Up to a variable, an absolute path such as /srv/${NAME} says too little. The compiled mount counts.
  if (known !== expanded && known.startsWith("/")) return [];
  const isPrefix = known !== expanded && !known.endsWith("/");
  return [{ path: resolve(directory, known), isPrefix, writer }];
}
