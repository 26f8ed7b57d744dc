import { CST, Lexer } from "yaml";
import { LIMITS } from "../limits.js";

/** Each repair scans the text again. This bounds the characters scanned for one file. */
const SCAN_BUDGET = LIMITS.fileBytes;

/**
 * Rewrites two forms that YAML forbids and Docker Compose accepts: a lone `-` in `[...]`, and a
 * quoted string or flow collection whose further lines are not indented. Line numbers stay the same.
 */
export function repairYaml(source: string): string {
  let text = source;
  for (let scanned = text.length; scanned <= SCAN_BUDGET; scanned += text.length) {
    const repaired = repairFirst(text);
    if (repaired === text) break;
    text = repaired;
  }
  return text;
}

function repairFirst(text: string): string {
  let offset = 0;
  let depth = 0;
  /** The offset of the outermost flow collection, or else of the current token. */
  let start = 0;
  let isPlain = false;
  for (const lexeme of new Lexer().lex(text)) {
    const type: string | null = isPlain ? null : CST.tokenType(lexeme);
    isPlain = type === "scalar";
    if (depth === 0) start = offset;
    if (type === "flow-seq-start" || type === "flow-map-start") depth++;
    else if (type === "flow-seq-end" || type === "flow-map-end") depth--;
    else if (type === "seq-item-ind" && depth > 0) {
      return `${text.slice(0, offset)}"-"${text.slice(offset + 1)}`;
    }
    const isUnclosed = type?.endsWith("quoted-scalar") && !QUOTED.test(lexeme);
    if (type === "flow-error-end" || isUnclosed) return indentValue(text, start);
    if (!isPlain && type !== "doc-mode") offset += lexeme.length;
  }
  return text;
}

const QUOTED = /^(?:"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*(?:''[^']*)*')$/s;

/** Indents the further lines of the quoted string or flow collection at `start`. */
function indentValue(text: string, start: number): string {
  const token =
    /(?<=[\s[{,:'])(?:"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'(?:'[^']*')*)|(?<=\s)#[^\n]*|[[\]{}]/gs;
  token.lastIndex = start;
  let depth = 0;
  do {
    const [found] = token.exec(text) ?? [];
    if (found === undefined) return text;
    if (found === "[" || found === "{") depth++;
    else if (found === "]" || found === "}") depth--;
  } while (depth > 0);
  const column = start - text.lastIndexOf("\n", start);
  const value = text.slice(start, token.lastIndex);
  const indented = value.replaceAll("\n", `\n${" ".repeat(Math.min(column, 80))}`);
  if (text.length + indented.length > SCAN_BUDGET) return text;
  return text.slice(0, start) + indented + text.slice(token.lastIndex);
}
