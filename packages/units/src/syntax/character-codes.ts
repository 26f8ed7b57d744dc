/**
 * A text with one byte per character: its code, or {@link BEYOND} for non-ASCII characters. Offsets
 * match those of the text. The parser reads bytes because that is faster than `charCodeAt`.
 */
export type CharacterCodes = Uint8Array;

/** The code used for all non-ASCII characters. */
export const BEYOND = 128;

const encoder = new TextEncoder();

/** Texts up to this length reuse one array, because allocating costs more than filling. */
const SHARED_LENGTH = 64 * 1024;
const shared: CharacterCodes = new Uint8Array(SHARED_LENGTH);
/** The text in `shared`. This saves a refill, as a file is usually checked right after parsing. */
let sharedText = "";

/** Returns a text's codes, possibly followed by stale ones. Valid only until the next call. */
export function characterCodes(text: string): CharacterCodes {
  if (text.length > SHARED_LENGTH) return ownCharacterCodes(text);
  if (text !== sharedText) {
    fill(shared, text);
    sharedText = text;
  }
  return shared;
}

/** Returns a text's codes in a new array. */
export function ownCharacterCodes(text: string): CharacterCodes {
  return fill(new Uint8Array(text.length), text);
}

function fill(codes: CharacterCodes, text: string): CharacterCodes {
  // The UTF-8 length equals the text's length if and only if the text is ASCII.
  const { read, written } = encoder.encodeInto(text, codes);
  if (read === text.length && written === read) return codes;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    codes[at] = Math.min(code, BEYOND);
  }
  return codes;
}

let viewed = shared;
let view = new DataView(shared.buffer);

/** Returns a view for reading four codes at a time. The last view is cached. */
export function viewOf(codes: CharacterCodes): DataView {
  if (codes !== viewed) {
    viewed = codes;
    view = new DataView(codes.buffer);
  }
  return view;
}

/** True if the range [from, to) starts with the ASCII `word`. */
export function beginsWith(word: string, codes: CharacterCodes, from: number, to: number): boolean {
  if (to - from < word.length) return false;
  for (let at = 0; at < word.length; at++) {
    if (codes[from + at] !== word.charCodeAt(at)) return false;
  }
  return true;
}
