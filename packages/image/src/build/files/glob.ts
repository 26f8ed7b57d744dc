import { posix } from "node:path";
import { ImageError } from "../../errors.js";
import { type ByteString, toBytes, toText } from "../../system/bytes.js";
import { childOf, resolvePath, type Tree } from "./tree.js";

const TOKENS = /(?<=^|\/)\*\*(?:\/|$)|\*+|\?|\[\^?(?:\\.|[^\]\\])+\]|\\.|./gsu;

/** True if a path contains wildcards or escapes. */
export function isPattern(path: string): boolean {
  return /[*?[\\]/.test(path);
}

function literal(character: string): string {
  return `\\u{${character.codePointAt(0)!.toString(16)}}`;
}

function translate(token: string): string {
  if (token === "**/") return "(?:[^/]*/)*";
  if (token.startsWith("**")) return ".*";
  if (token === "*") return "[^/]*";
  if (token === "?") return "[^/]";
  if (token === "[") throw new Error("unclosed [");
  if (!token.startsWith("[")) return literal(token.replace(/^\\(?=.)/s, ""));
  const [, negation, members] = /^\[(\^?)(.*)\]$/s.exec(token)!;
  return `(?!/)[${negation}${members!.replace(/\\(.)|[^-]/gsu, (all, one) => literal(one ?? all))}]`;
}

/** Compiles a pattern of Go's `filepath.Match`, plus `**` for any number of directories. */
export function compilePattern(pattern: string, includeDescendants = false): RegExp {
  try {
    const source = (pattern.match(TOKENS) ?? []).map(translate).join("");
    return new RegExp(`^${source}${includeDescendants ? "(?:/|$)" : "$"}`, "su");
  } catch {
    throw new ImageError("invalid-context", `invalid pattern ${JSON.stringify(pattern)}`, {
      hint: "write [[] to match a literal [",
    });
  }
}

/** Normalises a path as if from the root, and returns it without leading or trailing slashes. */
export function relativePath(path: string): string {
  return posix.resolve("/", path).slice(1);
}

/**
 * Returns the existing paths that match a pattern, in order. Links in them are not resolved. With
 * `recursive`, a `**` component matches any number of directories; otherwise it is the same as `*`.
 */
export function glob(tree: Tree, pattern: string, recursive = false): ByteString[] {
  let paths = ["/"];
  for (const component of relativePath(pattern).split("/").filter(Boolean)) {
    if (recursive && component === "**") {
      const found = new Set(paths);
      for (const path of found) {
        for (const name of tree.list(path)) found.add(childOf(path, name));
      }
      paths = [...found];
      continue;
    }
    const matcher = isPattern(component) ? compilePattern(component) : undefined;
    paths = paths.flatMap((path) => {
      const directory = resolvePath(tree, path);
      const names = matcher
        ? tree.list(directory).filter((name) => matcher.test(toText(name)))
        : [toBytes(component)];
      return names
        .filter((name) => tree.get(childOf(directory, name)) !== undefined)
        .map((name) => childOf(path, name));
    });
  }
  return paths;
}
