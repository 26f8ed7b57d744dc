import { isScalar, Lexer, LineCounter, Parser, parseAllDocuments, visit } from "yaml";
import { UsageError } from "../flags/spec.js";

/** A scalar as it was written (null is the empty string), a list, or a map. */
export type FileValue = string | readonly FileValue[] | FileMap;
/** A map of a configuration file. */
export type FileMap = ReadonlyMap<FileValue, FileValue>;

/** The settings of a file, and the keys that one of its maps has more than once. */
export interface ParsedFile {
  readonly settings: FileMap;
  readonly repeated: readonly string[];
}

const DEPTH_MAX = 32;
const NULL = /^(~|null|Null|NULL|)$/;
/** A key with a quoted string or a list in brackets, either of which may span lines. */
const FLOW_VALUE = /^( *)[\w.-]+:[ \t]+(?:'[^']*'|"[^"]*"|\[[^[\]]*\])/gm;

/**
 * Parses YAML or JSON as etcd does: only the first document counts, merge keys apply, and the last
 * of two equal keys wins. Scalars stay text, because the flag decides their type.
 *
 * @throws UsageError with the line of a syntax error
 */
export function parseYaml(text: string): ParsedFile {
  const source = indentContinuations(text);
  checkDepth(source);
  const lineCounter = new LineCounter();
  const [document] = parseAllDocuments(source, {
    schema: "failsafe",
    merge: true,
    uniqueKeys: false,
    strict: false,
    prettyErrors: false,
    lineCounter,
  });
  if (document === undefined) return { settings: new Map(), repeated: [] };
  const [error] = document.errors;
  if (error !== undefined) {
    throw new UsageError(`line ${lineCounter.linePos(error.pos[0]).line}: ${error.message}`);
  }
  const repeated = new Set<string>();
  visit(document, {
    Scalar(_, node) {
      const isNull = node.type === "PLAIN" && NULL.test(node.source ?? "");
      if (isNull) node.value = "";
      else if (node.type?.startsWith("BLOCK")) node.value = String(node.value).trimEnd();
    },
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) repeated.add(String(key.value));
        seen.add(key.value);
      }
    },
  });
  const settings: unknown = document.toJS({ mapAsMap: true }) || new Map();
  if (!(settings instanceof Map)) throw new UsageError('expected settings such as "name: value"');
  return { settings, repeated: [...repeated] };
}

/** etcd's parser lets such a value continue at any indentation, which the YAML standard forbids. */
function indentContinuations(text: string): string {
  return text.replace(FLOW_VALUE, (value: string, indent: string) =>
    value.replaceAll("\n", `\n ${indent.slice(0, 4 * DEPTH_MAX)}`),
  );
}

/** Runs before the document is built, which recurses once per level. */
function checkDepth(source: string): void {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(source)) {
    Array.from(parser.next(lexeme));
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > DEPTH_MAX + 2) {
      throw new UsageError(`values are nested deeper than the limit of ${DEPTH_MAX} levels`);
    }
  }
}
