import { type Document, isAlias, isMap, isNode, isScalar, isSeq, type LineCounter } from "yaml";
import type { Addresses, AddressName, Diagnostic } from "../plan.js";

/** Bounds the work that aliases and merge keys can cause. */
const ALIASES_MAX = 500;
const VARIABLE = /(\\?)\$((?:public|private)_ipv[46])/g;

/** The state that all fields of one document share. */
export interface Reading {
  readonly document: Document;
  readonly lines: LineCounter;
  readonly addresses: Addresses;
  readonly diagnostics: Diagnostic[];
  aliases: number;
}

/**
 * A value in the document. Each accessor reports a wrong value and returns a neutral one, so that
 * one pass finds all problems. Scalars stay text: `off` and `0744` mean what their key says.
 */
export class Field {
  readonly #reading: Reading;
  readonly #node: unknown;
  readonly #offset: number;
  readonly #keyOffset: number;
  readonly #path: string;

  constructor(reading: Reading, node: unknown, path: string, keyOffset: number) {
    this.#reading = reading;
    this.#path = path;
    this.#keyOffset = keyOffset;
    this.#offset = isNull(node) ? keyOffset : offsetOf(node, keyOffset);
    this.#node = node;
    if (!isAlias(node)) return;
    const isAllowed = ++reading.aliases <= ALIASES_MAX;
    this.#node = isAllowed ? node.resolve(reading.document) : undefined;
    if (reading.aliases === ALIASES_MAX + 1) this.error(`more than ${ALIASES_MAX} aliases`);
    if (isAllowed && this.#node === undefined) this.error(`unknown alias *${node.source}`);
  }

  get isSet(): boolean {
    return !isNull(this.#node);
  }

  /** Whether the value has the tag `!!binary`. */
  get isBinary(): boolean {
    return isScalar(this.#node) && this.#node.tag === "tag:yaml.org,2002:binary";
  }

  get isList(): boolean {
    return isSeq(this.#node);
  }

  get isMapping(): boolean {
    return isMap(this.#node);
  }

  /** Reports an error at the value. */
  error(message: string, hint?: string): undefined {
    this.#report("error", this.#offset, message, hint);
  }

  /** Reports a warning at the key. */
  warn(message: string, hint?: string): undefined {
    this.#report("warning", this.#keyOffset, message, hint);
  }

  /** The text of a scalar, with addresses substituted. */
  text(): string | undefined {
    if (!this.isSet) return undefined;
    if (!isScalar(this.#node)) return this.error("must be a string");
    return String(this.#node.value).replaceAll(VARIABLE, (whole, backslash, name: AddressName) => {
      if (backslash !== "") return whole.slice(1);
      const address = this.#reading.addresses[name];
      if (address === undefined) {
        this.error(`the value of $${name} is unknown`, `give --${name.replace("_", "-")}`);
      }
      return address ?? whole;
    });
  }

  /** Text that passes a test. `expected` completes "must be". */
  matching(pattern: Pick<RegExp, "test">, expected: string): string | undefined {
    const text = this.text();
    return text === undefined || pattern.test(text) ? text : this.error(`must be ${expected}`);
  }

  oneOf<const T extends string>(choices: readonly T[]): T | undefined {
    const text = this.text();
    if (text === undefined || text === "") return undefined;
    return (
      choices.find((each) => each === text) ?? this.error(`must be one of ${choices.join(", ")}`)
    );
  }

  /** A YAML 1.1 boolean. The default is false. */
  flag(): boolean {
    const text = this.matching(/^(true|yes|on|y|false|no|off|n)$/i, "true or false");
    return /^(true|yes|on|y)$/i.test(text ?? "");
  }

  required(): this {
    if (!this.isSet) this.error("is required");
    return this;
  }

  list(): Field[] {
    if (!this.isSet) return [];
    if (!isSeq(this.#node)) return this.error("must be a list", 'start each item with "- "') ?? [];
    return this.#node.items.map(
      (item, i) =>
        new Field(this.#reading, item, `${this.#path}[${i}]`, offsetOf(item, this.#offset)),
    );
  }

  /** The entries of a mapping, with merge keys resolved and keys as they are written. */
  entries(): Map<string, Field> {
    const entries = new Map<string, Field>();
    if (!this.isSet) return entries;
    if (!isMap(this.#node)) return this.error("must be a mapping") ?? entries;
    const merged: Field[] = [];
    for (const { key, value } of this.#node.items) {
      const name = String(key);
      const field = this.#child(name, value, offsetOf(key, this.#offset));
      if (name === "<<") merged.push(...(field.isList ? field.list() : [field]));
      else entries.set(name, field);
    }
    for (const [name, field] of merged.flatMap((each) => [...each.entries()])) {
      if (!entries.has(name)) entries.set(name, field);
    }
    return entries;
  }

  /** The given keys of a mapping, in which `-` equals `_`. Other keys get a warning. */
  keys<const K extends string>(known: readonly K[], unknown = "unknown key"): Record<K, Field> {
    const found = new Map<string, Field>();
    for (const [written, field] of this.entries()) {
      const name = written.replaceAll("-", "_");
      if (found.has(name)) field.error("is given twice", '"-" and "_" are the same in keys');
      if (!known.includes(name as K)) {
        field.warn(`${unknown}; it is ignored`, `supported keys: ${known.join(", ")}`);
      }
      found.set(name, field);
    }
    const absent = (name: K): Field => this.#child(name, undefined, this.#offset);
    const pairs = known.map((name) => [name, found.get(name) ?? absent(name)]);
    return Object.fromEntries(pairs) as Record<K, Field>;
  }

  #child(name: string, node: unknown, keyOffset: number): Field {
    const path = this.#path === "" || name === "<<" ? this.#path || name : `${this.#path}.${name}`;
    return new Field(this.#reading, node, path, keyOffset);
  }

  #report(severity: Diagnostic["severity"], offset: number, text: string, hint?: string): void {
    const { line, col: column } = this.#reading.lines.linePos(offset);
    const message = `${this.#path || "the document"}: ${text}`;
    this.#reading.diagnostics.push({ severity, line, column, message, ...(hint && { hint }) });
  }
}

function offsetOf(node: unknown, fallback: number): number {
  return (isNode(node) ? node.range?.[0] : undefined) ?? fallback;
}

function isNull(node: unknown): boolean {
  if (!isScalar(node)) return node === undefined || node === null;
  return node.type === "PLAIN" && /^(|~|null|Null|NULL)$/.test(String(node.value ?? ""));
}
