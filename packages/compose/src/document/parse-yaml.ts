import * as yaml from "yaml";
import { ComposeError, type ComposeErrorCode, type SourceLocation } from "../errors.js";
import { LIMITS } from "../limits.js";
import type { Session } from "../session.js";
import { suggest } from "../suggest.js";
import { type Dict, dict, isNull, list, type Node, scalar, sizeOf } from "./node.js";
import { resolvePlain } from "./plain-scalar.js";
import { repairYaml } from "./repair-yaml.js";

const QUOTE = "put the value in quotes if it contains ': ' or starts with a symbol";
const HINTS: Partial<Record<yaml.ErrorCode, string>> = {
  TAB_AS_INDENT: "indent with spaces",
  BAD_DQ_ESCAPE: "double the backslash, or use single quotes",
  MISSING_CHAR: "check for a missing quote, bracket or colon, and indent continuation lines",
};

/** Parses the documents of a Compose file, and resolves aliases and merge keys. */
export function parseYaml(text: string, file: string, session: Session): Dict[] {
  let syntax = parseSyntax(text, file);
  if (syntax.error !== undefined) {
    const repaired = repairYaml(text);
    const retried = repaired === text ? syntax : parseSyntax(repaired, file);
    // The first error is reported, because a repair of a missing quote moves the error elsewhere.
    if (retried.error !== undefined) throw syntax.error;
    syntax = retried;
  }
  const reader = new Reader(syntax.at, session);
  const documents: Dict[] = [];
  for (const document of syntax.documents) {
    const root = reader.document(document);
    if (document !== syntax.documents[0]) session.spend("files", 1, root.at);
    if (root.kind === "dict") documents.push(root);
    else if (!isNull(root)) {
      throw new ComposeError("invalid-value", "the top level must be a mapping", {
        location: root.at,
        hint: 'a Compose file starts with a key such as "services:"',
      });
    }
  }
  return documents;
}

type Locator = (offset: number) => SourceLocation;

interface Syntax {
  readonly documents: readonly yaml.Document.Parsed[];
  readonly at: Locator;
  readonly error?: ComposeError;
}

function parseSyntax(text: string, file: string): Syntax {
  const lines = new yaml.LineCounter();
  const at: Locator = (offset) => ({ file, line: lines.linePos(offset).line });
  // One lexeme at a time, to refuse deep nesting before anything recurses into it.
  function* tokens(): Generator<yaml.CST.Token> {
    const parser = new yaml.Parser(lines.addNewLine);
    lines.addNewLine(0);
    for (const lexeme of new yaml.Lexer().lex(text)) {
      for (const token of parser.next(lexeme)) {
        yield token;
        // Only the first error is reported, and each further one would take time.
        if (token.type === "error") return;
      }
      if (parser.stack.length > LIMITS.depth + 2) throw tooDeep(at(parser.offset));
    }
    yield* parser.end();
  }
  // Scalars are resolved by `resolvePlain`. The library's check for duplicate keys is quadratic.
  const composer = new yaml.Composer({ schema: "failsafe", uniqueKeys: false, merge: false });
  // Forcing a document keeps the errors of a file that has none.
  const documents = [...composer.compose(tokens(), true)];
  const first = documents
    .flatMap(({ errors }) => errors)
    // Docker Compose accepts a comment directly after a closing quote or bracket.
    .find(({ message }) => !message.startsWith("Comments must be separated"));
  if (first === undefined) return { documents, at };
  const hint = /^ *\u00a0|:\u00a0/m.test(text)
    ? "the file has no-break spaces (U+00A0); replace them with spaces"
    : (HINTS[first.code] ?? `check the indentation, and ${QUOTE}`);
  const message = `invalid YAML: ${first.message}`;
  return { documents, at, error: failure("syntax", message, at(first.pos[0]), hint) };
}

class Reader {
  readonly #at: Locator;
  readonly #session: Session;
  /** An anchor maps to `undefined` while its own value is being read. */
  readonly #anchors = new Map<string, Node | undefined>();
  /** Entries that merge keys have copied. Copying takes time before a size can be measured. */
  #copied = 0;

  constructor(at: Locator, session: Session) {
    this.#at = at;
    this.#session = session;
  }

  document({ contents }: yaml.Document.Parsed): Node {
    const root = this.#read(contents, this.#at(contents?.range[0] ?? 0));
    const { values, characters } = sizeOf(root);
    this.#session.spend("values", values, root.at);
    this.#session.spend("characters", characters, root.at);
    return root;
  }

  #read(source: yaml.ParsedNode | null, at: SourceLocation): Node {
    if (source === null) return scalar(null, at);
    if (yaml.isAlias(source)) return { ...this.#alias(source.source, at), at };
    if (source.anchor !== undefined) this.#anchors.set(source.anchor, undefined);
    let node: Node;
    if (yaml.isMap(source)) node = this.#dict(source, at);
    else if (yaml.isSeq(source)) {
      const items = source.items.map((item) => this.#read(item, this.#at(item.range[0])));
      node = list(
        items.filter(({ tag }) => tag !== "reset"),
        at,
      );
    } else node = this.#scalar(source, at);
    const size = sizeOf(node);
    if (size.depth > LIMITS.depth) throw tooDeep(at);
    // Reports the alias that crosses the limit, rather than the top of the file.
    if (size.values > LIMITS.values) this.#session.spend("values", size.values, at);
    node = this.#tagged(node, source.tag);
    if (source.anchor !== undefined) this.#anchors.set(source.anchor, node);
    return node;
  }

  #scalar({ value, type, tag }: yaml.Scalar.Parsed, at: SourceLocation): Node {
    // The parser turns `!!merge <<` into a symbol.
    const text = typeof value === "symbol" ? "<<" : String(value ?? "");
    if (!text.isWellFormed()) {
      throw new ComposeError("syntax", "an escape sequence stands for no Unicode character", {
        location: at,
        hint: "write the character itself, or its code point as in \\U0001F600",
      });
    }
    const isTyped = /^tag:yaml.org,2002:(int|float|bool|null)$/.test(tag ?? "");
    const isPlain = type === "PLAIN" && (tag === undefined || tag === "!override");
    return isPlain || isTyped ? { kind: "scalar", at, ...resolvePlain(text) } : scalar(text, at);
  }

  #tagged(node: Node, tag: string | undefined): Node {
    if (tag === "!reset") return { ...scalar(null, node.at), tag: "reset" };
    if (tag === "!override") return { ...node, tag: "override" };
    if (tag?.startsWith("!") && tag !== "!") {
      const hint = suggest(tag, ["!reset", "!override"], 'quote a value that starts with "!"');
      this.#session.warn(`the unknown YAML tag ${tag} is ignored; ${hint}`, node.at);
    }
    return node;
  }

  #alias(name: string, at: SourceLocation): Node {
    const node = this.#anchors.get(name);
    if (node !== undefined) return node;
    if (this.#anchors.has(name)) {
      const hint = "move the alias out of its own anchor";
      throw failure("cycle", `alias *${name} refers to a value that contains it`, at, hint);
    }
    const otherwise = `define &${name} earlier in this file, or quote a value that starts with "*"`;
    const hint = suggest(name, this.#anchors.keys(), otherwise);
    throw failure("syntax", `alias *${name} has no anchor`, at, hint);
  }

  #dict(source: yaml.YAMLMap.Parsed, at: SourceLocation): Dict {
    const result = dict([], at);
    const inherited: Node[] = [];
    for (const pair of source.items) {
      const keyAt = pair.key === null ? at : this.#at(pair.key.range[0]);
      const key = this.#read(pair.key, keyAt);
      if (key.kind !== "scalar") throw failure("syntax", "a key must be a string", keyAt, QUOTE);
      const name = key.source ?? key.text;
      const earlier = result.entries.get(name);
      if (earlier !== undefined) {
        const message = `key "${name}" is already defined on line ${earlier.at.line}`;
        const hint = name === "<<" ? "write <<: [*first, *second]" : "remove one, or combine them";
        throw failure("syntax", message, keyAt, hint);
      }
      const value = this.#read(pair.value, keyAt);
      result.entries.set(name, value);
      if (name === "<<") inherited.push(...(value.kind === "list" ? value.items : [value]));
    }
    result.entries.delete("<<");
    for (const other of inherited) this.#inherit(result, other);
    return result;
  }

  #inherit(target: Dict, source: Node): void {
    if (source.kind !== "dict") {
      const hint = "write <<: *anchor, with an anchor on a mapping";
      throw failure("syntax", "<< needs a mapping or a list of mappings", source.at, hint);
    }
    this.#copied += source.entries.size;
    if (this.#copied > LIMITS.values) this.#session.spend("values", this.#copied, source.at);
    for (const [key, value] of source.entries) {
      const own = target.entries.get(key);
      if (own === undefined) target.entries.set(key, value);
      else if (own.tag === "reset" && value.tag !== "reset") {
        // Docker Compose removes the key before it applies merge keys.
        const message = `!reset does not remove the ${key} that << supplies`;
        this.#session.warn(`${message}; write an empty value instead`, own.at);
        target.entries.set(key, { ...value, tag: "override" });
      }
    }
  }
}

function failure(
  code: ComposeErrorCode,
  message: string,
  location: SourceLocation,
  hint: string,
): ComposeError {
  return new ComposeError(code, message, { location, hint });
}

function tooDeep(at: SourceLocation): ComposeError {
  const message = `values are nested more than ${LIMITS.depth} levels deep`;
  return failure("too-large", message, at, "flatten the value, or write it as a string");
}
