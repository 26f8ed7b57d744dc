import { simplifyPath } from "../values/exec.js";
import { unescapeText, type Word } from "../values/words.js";
import { absolute, listOf, mountedPath, place, UNQUOTED, union } from "./list-types.js";
import { isPlainPath } from "./plain.js";
import {
  arePlainDirectories,
  arePlainMarkedPaths,
  arePlainPaths,
  isPlainName,
} from "./plain-lists.js";
import { text } from "./scalar-types.js";
import type { ValueContext, ValueType } from "./value-type.js";

/**
 * Expands part of a word to an absolute path. Returns undefined if it is invalid, after reporting.
 */
function pathIn(text: string, context: ValueContext, at: Word): string | undefined {
  const path = context.expand(text, place(at));
  if (path?.includes(",/") === true) {
    const message = `The comma is part of the path ${path}.`;
    context.report({ code: "stray-comma", message, ...place(at) });
  }
  return path === undefined ? undefined : absolute(path, context, "warning", place(at));
}

/** Space-separated absolute paths. */
export const paths: ValueType<readonly string[]> = listOf("absolute paths", pathIn, {
  words: UNQUOTED,
  isPlain: arePlainPaths,
});

/** IPIngressFilterPath= and similar keys: one path per line. */
export const pathLines: ValueType<readonly string[]> = {
  name: "absolute path",
  empty: "reset",
  list: true,
  isPlain: isPlainPath,
  read: (value, context) => {
    const text = context.expand(value);
    const path = text === undefined ? undefined : absolute(text, context);
    return path === undefined ? undefined : [path];
  },
  join: union,
};

/** A mount's What=: a path, or any other source that its file system accepts. */
export const mountSource: ValueType<string> = {
  ...text,
  isPlain: (codes, from, to, known) =>
    isPlainPath(codes, from, to, known) || isPlainName(codes, from, to),
  read: (value, context) => {
    const source = context.expand(value);
    return source === undefined ? undefined : mountedPath(source, context);
  },
};

/** RequiresMountsFor=. An empty value does not reset it. */
export const mountedPaths: ValueType<readonly string[]> = { ...paths, empty: "read" };

/**
 * ReadWritePaths= and similar keys. A `-` prefix allows a missing path, and `+` makes it relative
 * to the unit's root.
 */
export const markedPaths: ValueType<readonly string[]> = listOf(
  "absolute paths, optionally prefixed with - or +",
  (word, context, at) => {
    const marks = /^-?\+?/.exec(word)![0];
    const path = pathIn(word.slice(marks.length), context, at);
    return path === undefined ? undefined : `${marks}${path}`;
  },
  { words: UNQUOTED, isPlain: arePlainMarkedPaths },
);

const RETAINED = { retainEscape: true };

/** ExecSearchPath=: absolute paths with colons between. */
export const searchPath: ValueType<readonly string[]> = {
  name: "colon-separated absolute paths",
  empty: "reset",
  list: true,
  read: (value, context) => {
    let start = 0;
    return value.split(":").flatMap((text) => {
      const word = { text, start, end: start + text.length };
      start = word.end + 1;
      return pathIn(text, context, word) ?? [];
    });
  },
};

/** BindPaths=: `source`, `source:destination` or `source:destination:rbind`. */
export const bindPaths: ValueType<readonly string[]> = listOf(
  "source:destination:option",
  (word, context, at) => {
    const [first = "", second, option = "", ...more] = word.split(":");
    const marks = first.startsWith("-") ? "-" : "";
    const source = pathIn(first.slice(marks.length), context, at);
    if (source === undefined) return undefined;
    const destination = second === undefined ? source : pathIn(second, context, at);
    if (destination === undefined) return undefined;
    if (more.length === 0 && ["", "rbind", "norbind"].includes(option)) {
      return [`${marks}${source}`, destination, ...(option === "" ? [] : [option])].join(":");
    }
    const message = `${JSON.stringify([option, ...more].join(":"))} is not a bind mount option.`;
    return context.report({ message, hint: "The options are rbind and norbind.", ...place(at) });
  },
  { words: UNQUOTED },
);

/** TemporaryFileSystem=: `path` or `path:options`. */
export const temporaryFileSystems: ValueType<readonly string[]> = listOf(
  "path:options",
  (word, context, at) => {
    const colon = word.indexOf(":");
    const path = pathIn(colon === -1 ? word : word.slice(0, colon), context, at);
    return path === undefined ? undefined : path + (colon === -1 ? "" : word.slice(colon));
  },
  { words: UNQUOTED },
);

/**
 * StateDirectory= and similar keys: relative paths, each with an optional symlink as `path:link`.
 */
export const ownDirectories: ValueType<readonly string[]> = listOf(
  "relative paths",
  (word, context, at) => {
    const parts = partsOf(word, context, at);
    if (parts === undefined) return undefined;
    const [first = "", second = ""] = parts;
    const path = relative(first, context, at);
    if (path === undefined) return undefined;
    if (path === "private" || path.startsWith("private/")) {
      const message = `The name "private" is reserved for the directories of dynamic users.`;
      return context.report({ message, hint: "Use another name.", ...place(at) });
    }
    if (second === "") return path;
    if (context.key === "ConfigurationDirectory") {
      const message = "ConfigurationDirectory= does not support symlink destinations.";
      return context.report({ message, hint: "Write only the path.", ...place(at) });
    }
    const link = relative(second, context, at);
    return link === undefined ? undefined : `${path}:${link}`;
  },
  { words: RETAINED, isPlain: arePlainDirectories },
);

/**
 * Splits a word at unescaped colons and unescapes the parts. Undefined if a problem was reported.
 */
function partsOf(word: string, context: ValueContext, at: Word): string[] | undefined {
  const parts: string[] = [];
  for (const part of word.split(/(?<!\\):/)) {
    const text = unescapeText(part.replaceAll("\\:", ":"));
    if (text === undefined) {
      const hint = "Write \\\\ for a backslash.";
      return context.report({ message: "Unknown escape sequence.", hint, ...place(at) });
    }
    if (text !== "") parts.push(text);
  }
  return parts;
}

function relative(text: string, context: ValueContext, at: Word): string | undefined {
  const path = context.expand(text, place(at));
  if (path === undefined) return undefined;
  const parts = path.split("/");
  if (path !== "" && !path.startsWith("/") && !parts.includes("..")) return simplifyPath(path);
  const message = `${JSON.stringify(path)} is not a relative path.`;
  const hint = `Use a path relative to the key's base directory, without "..".`;
  return context.report({ code: "relative-path", message, hint, ...place(at) });
}

const PARTITIONS: ReadonlySet<string> = new Set([
  "home",
  "srv",
  "esp",
  "xbootldr",
  "swap",
  "tmp",
  "var",
  ...["root", "usr"].flatMap((name) =>
    ["", "-secondary", "-other"].flatMap((which) =>
      ["", "-verity", "-verity-sig"].map((kind) => `${name}${which}${kind}`),
    ),
  ),
]);

/** `partition:options` pairs, or one piece of options for the root partition. */
function checkMountOptions(parts: readonly string[], context: ValueContext, at: Word): void {
  for (let index = 0; index + 1 < parts.length; index += 2) {
    const partition = parts[index]!;
    if (PARTITIONS.has(partition)) continue;
    const message = `${JSON.stringify(partition)} is not a partition.`;
    context.report({ message, hint: "Write root, usr, home or another.", ...place(at) });
  }
}

/** RootImageOptions=: `partition:options`, or the options of the root partition. */
export const imageOptions: ValueType<readonly string[]> = listOf(
  "partition:options",
  (word, context, at) => {
    const parts = partsOf(word, context, at);
    if (parts === undefined) return undefined;
    if (parts.length > 2) {
      const message = `${JSON.stringify(word)} has more than one colon.`;
      return context.report({ message, hint: "Write partition:options.", ...place(at) });
    }
    checkMountOptions(parts, context, at);
    return context.expand(parts.length === 1 ? `root:${parts[0]}` : parts.join(":"), place(at));
  },
  { words: RETAINED },
);

/** ExtensionImages=: `image` or `image:partition:options`. */
export const extensionImages: ValueType<readonly string[]> = listOf(
  "image:partition:options",
  (word, context, at) => readImage(word, 1, context, at),
  { words: RETAINED },
);

/** MountImages=: `image:destination` or `image:destination:partition:options`. */
export const mountImages: ValueType<readonly string[]> = listOf(
  "image:destination:partition:options",
  (word, context, at) => readImage(word, 2, context, at),
  { words: RETAINED },
);

/** Reads `count` colon-separated paths, followed by the partitions' mount options. */
function readImage(
  word: string,
  count: number,
  context: ValueContext,
  at: Word,
): string | undefined {
  const parts = partsOf(word, context, at);
  if (parts === undefined) return undefined;
  const marks = word.startsWith("-") ? "-" : "";
  const found = [(parts[0] ?? "").slice(marks.length), ...parts.slice(1, count)];
  for (const [index, part] of found.entries()) {
    const path = pathIn(part, context, at);
    if (path === undefined) return undefined;
    found[index] = path;
  }
  if (found.length < count) {
    const message = `${JSON.stringify(word)} has no mount destination.`;
    return context.report({ message, hint: "Write image:destination.", ...place(at) });
  }
  const options = parts.slice(count);
  checkMountOptions(options, context, at);
  return marks + [...found, ...(options.length === 1 ? ["root", ...options] : options)].join(":");
}
