import { type ByteString, toText } from "../../system/bytes.js";
import { at } from "../dockerfile/errors.js";
import { splitLines } from "../dockerfile/statements.js";
import { compilePattern, relativePath } from "./glob.js";
import { childOf, type Tree } from "./tree.js";

/** One line of a `.dockerignore` file, or one `--exclude` flag. */
export interface IgnoreRule {
  readonly matcher: RegExp;
  /** The line starts with `!`. */
  readonly isException: boolean;
  readonly components: readonly string[];
}

/** Parses one pattern. */
export function parseIgnoreRule(text: string): IgnoreRule {
  const isException = text.startsWith("!");
  const pattern = relativePath(text.slice(Number(isException)).trim());
  return { matcher: compilePattern(pattern, true), isException, components: pattern.split("/") };
}

/** Parses a `.dockerignore` file. `file` names it in errors. */
export function parseIgnoreFile(content: string, file: string): IgnoreRule[] {
  return splitLines(content).flatMap((text, index) =>
    text.startsWith("#") || text.trim() === ""
      ? []
      : at({ file, line: index + 1 }, () => parseIgnoreRule(text.trim())),
  );
}

/** True if the last rule that matches a relative path, or one of its parents, excludes it. */
export function isIgnored(rules: readonly IgnoreRule[], path: ByteString): boolean {
  const text = toText(path);
  return rules.findLast(({ matcher }) => matcher.test(text))?.isException === false;
}

/** False if the rule certainly matches nothing below the directory. */
function reachesInto({ components }: IgnoreRule, directory: string): boolean {
  for (const [index, name] of directory.split("/").entries()) {
    const component = components[index];
    if (component === undefined) return false;
    if (component.includes("**")) return true;
    if (!/[*?[\\]/.test(component) && component !== name) return false;
  }
  return true;
}

/** False if the rules certainly keep nothing below an excluded directory. */
export function mayKeepInside(rules: readonly IgnoreRule[], directory: ByteString): boolean {
  const text = toText(directory);
  return rules.some((rule) => rule.isException && reachesInto(rule, text));
}

/**
 * Hides the paths below `root` that the rules exclude. An excluded directory stays if
 * an exception keeps something inside it.
 */
export function withoutIgnored(tree: Tree, rules: readonly IgnoreRule[], root = "/"): Tree {
  if (rules.length === 0) return tree;
  const prefix = childOf(root, "");
  const keptDirectories = new Map<ByteString, boolean>();
  function isVisible(path: ByteString): boolean {
    if (path === "/" || !path.startsWith(prefix)) return true;
    if (!isIgnored(rules, path.slice(prefix.length))) return true;
    if (!mayKeepInside(rules, path.slice(prefix.length))) return false;
    if (!keptDirectories.has(path)) keptDirectories.set(path, list(path).length > 0);
    return keptDirectories.get(path)!;
  }
  function list(path: ByteString): ByteString[] {
    return tree.list(path).filter((name) => isVisible(childOf(path, name)));
  }
  return { get: (path) => (isVisible(path) ? tree.get(path) : undefined), list };
}
