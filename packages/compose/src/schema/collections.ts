import {
  type Data,
  type Dict,
  dict,
  formatPath,
  isNull,
  type List,
  list,
  type Node,
  nodeOf,
  type Scalar,
  scalar,
  textAt,
} from "../document/node.js";
import { ComposeError } from "../errors.js";
import type { KeyPath } from "../model/project.js";
import { locating } from "../session.js";
import { suggest } from "../suggest.js";
import { string, text } from "./scalars.js";
import { invalid, merge, mismatch, read, type Scope, type Shape, write } from "./shape.js";

/** The value of an `x-` key. Mappings merge and lists append, as elsewhere. */
export const anything: Shape = {
  nullable: true,
  keepEmpty: true,
  read: (node) => node,
  merge(base, override) {
    if (base.kind === "dict" && override.kind === "dict") {
      return mergeEntries(base, override, () => anything);
    }
    if (base.kind !== "list" || override.kind !== "list") return override;
    return append(base, override);
  },
  write(node, path) {
    if (node.kind === "scalar") return node.value;
    if (node.kind === "list") return node.items.map((item) => anything.write(item, path));
    return Object.fromEntries(sorted(node).map(([key, item]) => [key, anything.write(item, path)]));
  },
};

interface ObjectOptions {
  /** Keys that must be present once all files are merged. */
  readonly required?: readonly string[];
  /** Values of the keys that are absent once all files are merged. */
  readonly defaults?: Readonly<Record<string, Data>>;
}

/** A mapping with fixed keys, plus `x-` keys. The project has the keys in the order of `fields`. */
export function object(
  fields: Readonly<Record<string, Shape>>,
  options: ObjectOptions = {},
): Shape {
  const shapes = new Map(Object.entries(fields));
  const shapeOf = (key: string): Shape => shapes.get(key) ?? anything;
  return {
    keepEmpty: true,
    read: (node, path, scope) =>
      readEntries(node, path, (key, value) => {
        if (!shapes.has(key) && !key.startsWith("x-")) throw unknownKey(key, value, path, shapes);
        return read(shapeOf(key), value, [...path, key], scope);
      }),
    merge: (base, override) => mergeEntries(base as Dict, override as Dict, shapeOf),
    write(node, path) {
      const { entries } = node as Dict;
      const missing = options.required?.find((key) => !entries.has(key));
      if (missing !== undefined)
        throw invalid(node, path, `has no ${missing}`, `add "${missing}:"`);
      const extensions = [...entries.keys()].filter((key) => !shapes.has(key)).sort();
      const result: Record<string, unknown> = {};
      for (const key of [...shapes.keys(), ...extensions]) {
        const fallback = options.defaults?.[key];
        const child =
          entries.get(key) ?? (fallback === undefined ? undefined : nodeOf(fallback, node.at));
        if (child === undefined) continue;
        const shape = shapeOf(key);
        const value = write(shape, child, [...path, key]);
        if (value !== undefined && (shape.keepEmpty || !isEmpty(value))) result[key] = value;
      }
      return result;
    },
  };
}

/** A mapping whose keys the user chooses. */
export function mapOf(shape: Shape): Shape {
  return {
    read: (node, path, scope) =>
      readEntries(node, path, (key, value) => read(shape, value, [...path, key], scope)),
    merge: (base, override) => mergeEntries(base as Dict, override as Dict, () => shape),
    write: (node, path) =>
      Object.fromEntries(
        sorted(node as Dict)
          .map(([key, value]) => [key, write(shape, value, [...path, key])])
          .filter(([, value]) => value !== undefined),
      ),
  };
}

/**
 * A list. Merging appends new items. If `identify` is given, an item replaces the earlier item with the same
 * identity, in that item's position.
 */
export function listOf(shape: Shape, identify?: (item: Node) => string): Shape {
  const distinct = (items: Node[]): Node[] =>
    identify === undefined
      ? items
      : [...new Map(items.map((item) => [identify(item), item])).values()];
  return {
    read(node, path, scope) {
      if (node.kind !== "list") {
        throw mismatch(node, path, "a list", 'start each item on its own line with "- "');
      }
      const items = node.items.map((item, i) => read(shape, item, [...path, i], scope));
      return list(distinct(items), node.at);
    },
    merge: (base, override) =>
      identify === undefined
        ? append(base as List, override as List)
        : list(distinct([...(base as List).items, ...(override as List).items]), override.at),
    write: (node, path) => (node as List).items.map((item, i) => write(shape, item, [...path, i])),
  };
}

/** A list of strings that may repeat. */
export const strings: Shape = listOf(string);

/** A list of strings without repetitions. */
export const stringSet: Shape = listOf(string, (item) => textAt(item) ?? "");

/** A list of strings in which `NAME=VALUE` replaces an earlier item with the same name. */
export const settings: Shape = listOf(string, (item) => textAt(item)?.split("=", 1)[0] ?? "");

/** Rewrites a value before `shape` reads it. */
export function rewritten(shape: Shape, rewrite: Shape["read"]): Shape {
  return {
    ...shape,
    read: (node, path, scope) => shape.read(rewrite(node, path, scope), path, scope),
  };
}

/** Accepts a string as the short syntax of `shape`. */
export function short(
  shape: Shape,
  expand: (text: string, warn: (message: string) => void) => Data,
): Shape {
  return rewritten(shape, (node, path, { session }) => {
    if (node.kind !== "scalar" || typeof node.value !== "string") return node;
    const subject = formatPath(path);
    const warn = (message: string): void => session.warn(`${subject}: ${message}`, node.at);
    return nodeOf(
      locating(node.at, subject, () => expand(node.text, warn)),
      node.at,
    );
  });
}

/** Accepts one string in place of a list. */
export function oneOrMore(shape: Shape): Shape {
  return short(shape, (value) => [value]);
}

/** Accepts a list of strings in place of a mapping. `entryOf` converts each string. */
export function listOrMap(
  shape: Shape,
  entryOf: (item: Scalar, path: KeyPath, scope: Scope) => [string, Node],
): Shape {
  return rewritten(shape, (node, path, scope) => {
    if (node.kind !== "list") return node;
    const entries = node.items.map((item, i) => {
      if (item.kind === "scalar" && typeof item.value === "string") {
        return entryOf(item, [...path, i], scope);
      }
      const hint = 'put the item in quotes, or remove the "- " to write a mapping';
      throw mismatch(item, [...path, i], "a string", hint);
    });
    return dict(entries, node.at);
  });
}

/** Splits `NAME=VALUE`. The value of a bare `NAME` is null. */
export function assignment({ text, at }: Scalar): [string, Scalar] {
  const equals = text.indexOf("=");
  if (equals < 0) return [text, scalar(null, at)];
  return [text.slice(0, equals), scalar(text.slice(equals + 1), at)];
}

/** A scalar as a string, with null as the empty string. */
export const textOrEmpty: Shape = { ...text, nullable: true, write: (node) => textAt(node) ?? "" };

/** Labels and the like: a mapping, or a list of `NAME=VALUE`. */
export const pairs: Shape = listOrMap(mapOf(textOrEmpty), assignment);

/** Allows null, which is written as `value` and does not replace an earlier file's value. */
export function orNull(shape: Shape, value?: null): Shape {
  return {
    ...shape,
    nullable: true,
    write: (node, path) => (isNull(node) ? value : shape.write(node, path)),
  };
}

function readEntries(
  node: Node,
  path: KeyPath,
  readEntry: (key: string, value: Node) => Node,
): Dict {
  if (node.kind !== "dict") {
    throw mismatch(node, path, "a mapping", 'write indented "key: value" lines below it');
  }
  return dict(
    [...node.entries].map(([key, value]) => [key, readEntry(key, value)]),
    node.at,
  );
}

function mergeEntries(base: Dict, override: Dict, shapeOf: (key: string) => Shape): Dict {
  const result = dict(base.entries, base.at);
  for (const [key, value] of override.entries) {
    result.entries.set(key, merge(shapeOf(key), base.entries.get(key), value));
  }
  return result;
}

/** Appends the items that the list does not have yet. */
function append(base: List, override: List): List {
  const identify = (item: Node): string => JSON.stringify(anything.write(item, []));
  const known = new Set(base.items.map(identify));
  const added = new Map(override.items.map((item) => [identify(item), item]));
  const items = [...added].filter(([key]) => !known.has(key)).map(([, item]) => item);
  return list([...base.items, ...items], override.at);
}

function sorted({ entries }: Dict): [string, Node][] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : 1));
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}

function unknownKey(key: string, node: Node, path: KeyPath, known: Map<string, Shape>): Error {
  const isService = path.length === 0 && (textAt(node, "image") ?? textAt(node, "build"));
  const hint = isService
    ? 'indent services below a top-level "services:" key'
    : suggest(key, known.keys(), 'check its indentation, or start a custom key with "x-"');
  const place = path.length === 0 ? "at the top level" : `in ${formatPath(path)}`;
  return new ComposeError("unknown-key", `unknown key "${key}" ${place}`, {
    location: node.at,
    hint,
  });
}
