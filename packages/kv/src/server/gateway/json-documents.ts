import type { JsonValue } from "@bufbuild/protobuf";
import { KvError } from "@flotilla/kv-client";

const STRING_OR_LONG_INTEGER = /"(?:[^"\\]|\\.)*"|-?\d{16,}(?![\d.eE])/g;

/** Parses JSON, keeping integers that may not fit in a double as strings. */
export function parseJson(json: string): JsonValue {
  const quoted = json.replace(STRING_OR_LONG_INTEGER, (token) =>
    token.startsWith('"') ? token : `"${token}"`,
  );
  return JSON.parse(quoted) as JsonValue;
}

/**
 * Splits a streamed body into consecutive JSON objects, across chunk boundaries. Throws KvError if
 * an incomplete object exceeds `maxLength` characters.
 */
export class JsonDocuments {
  readonly #maxLength: number;
  #text = "";
  #depth = 0;
  #inString = false;
  #escaped = false;
  #scanned = 0;

  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** Adds a chunk and returns the documents that it completes. */
  push(chunk: string): string[] {
    this.#text += chunk;
    const documents: string[] = [];
    let start = 0;
    for (let i = this.#scanned; i < this.#text.length; i++) {
      this.#step(this.#text[i] as string);
      if (this.#depth > 0 || this.#inString || this.#text[i] !== "}") continue;
      documents.push(this.#text.slice(start, i + 1));
      start = i + 1;
    }
    this.#text = this.#text.slice(start);
    this.#scanned = this.#text.length;
    if (this.#text.length > this.#maxLength) throw new KvError("request-too-large");
    return documents;
  }

  /** True if an incomplete document remains. */
  get isCut(): boolean {
    return this.#text.trim() !== "";
  }

  #step(character: string): void {
    if (this.#escaped) this.#escaped = false;
    else if (this.#inString && character === "\\") this.#escaped = true;
    else if (character === '"') this.#inString = !this.#inString;
    else if (this.#inString) return;
    else if (character === "{") this.#depth++;
    else if (character === "}") this.#depth = Math.max(0, this.#depth - 1);
  }
}
