import { ImageError } from "../../errors.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import { readSmall } from "./content.js";
import { type Entry, type Owner, resolvePath, type Tree } from "./tree.js";

const ID_MAX = 2 ** 32 - 2;
const DATABASE_BYTES_MAX = 16 * 1024 * 1024;
const CLASSES: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o1007, a: 0o7777 };
const BITS: Readonly<Record<string, number>> = {
  r: 0o444,
  w: 0o222,
  x: 0o111,
  s: 0o6000,
  t: 0o1000,
};

/** Parses a numeric user or group ID. */
export function parseId(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= ID_MAX) return Number(text);
  throw syntaxError(`invalid user or group ID ${quote(text)}`);
}

function lookUp(tree: Tree, kind: "user" | "group", name: string, unknownId?: string): string[] {
  if (/^\d+$/.test(name)) return [name, "", name, name];
  const file = kind === "user" ? "/etc/passwd" : "/etc/group";
  const entry = tree.get(resolvePath(tree, file));
  const text = entry?.type === "file" ? readSmall(entry, file, DATABASE_BYTES_MAX).toString() : "";
  const line = text.split("\n").find((candidate) => candidate.startsWith(`${name}:`));
  if (line !== undefined) return line.trim().split(":");
  const id = name === "root" ? "0" : unknownId;
  if (id !== undefined) return [name, "", id, id];
  throw new ImageError("build-failed", `the ${kind} ${quote(name)} is not in the image's ${file}`, {
    hint: `create the ${kind} in an earlier step, or use a numeric ID`,
  });
}

/**
 * Resolves `USER[:GROUP]` in an image. The default group is the user's own, or a numeric user's ID.
 * An unknown name is an error. With `orRoot`, such a user is root and such a group is left out.
 */
export function resolveOwner(
  tree: Tree,
  text: string,
  { orRoot = false }: { readonly orRoot?: boolean } = {},
): Owner {
  const [user, group] = text.split(":");
  const [, , uid = "", primary = ""] = lookUp(tree, "user", user || "0", orRoot ? "0" : undefined);
  const gid = group
    ? (lookUp(tree, "group", group, orRoot ? primary : undefined)[2] ?? "")
    : primary;
  return { uid: parseId(uid), gid: parseId(gid) };
}

/** Parses an octal mode. */
export function parseOctalMode(text: string): number {
  if (/^0*[0-7]{1,4}$/.test(text)) return Number.parseInt(text, 8);
  throw syntaxError(`invalid mode ${quote(text)}`, "write an octal mode such as 0644");
}

function applyClause(start: number, clause: string, isDirectory: boolean): number {
  const classes = [...(/^[ugoa]+/.exec(clause)?.[0] ?? "a")];
  const mask = classes.reduce((bits, name) => bits | CLASSES[name]!, 0);
  let mode = start;
  for (const [, operator, letters] of clause.matchAll(/([-+=])([ugo]|[rwxXst]*)/g)) {
    let bits = 0;
    for (const letter of letters!) {
      if (letter === "X") bits |= isDirectory || start & 0o111 ? 0o111 : 0;
      else bits |= BITS[letter] ?? ((mode >> (3 * "ogu".indexOf(letter))) & 7) * 0o111;
    }
    if (operator === "=") mode &= ~mask;
    mode = operator === "-" ? mode & ~(bits & mask) : mode | (bits & mask);
  }
  return mode;
}

/** Parses `--chmod`, octal or symbolic as in chmod(1), into a function that gives an entry's mode. */
export function parseChmod(text: string): (entry: Entry) => number {
  const clauses = text.split(",");
  if (clauses.every((clause) => /^[ugoa]*(?:[-+=](?:[ugo]|[rwxXst]*))+$/.test(clause))) {
    return ({ mode, type }) =>
      clauses.reduce((current, clause) => applyClause(current, clause, type === "directory"), mode);
  }
  const mode = parseOctalMode(text);
  return () => mode;
}
