/**
 * A text with one byte per character: its code, or {@link BEYOND} for non-ASCII characters. Offsets
 * match those of the text. The parser reads bytes because that is faster than `charCodeAt`.
 */
export type CharacterCodes = Uint8Array;

/** Stands for all characters beyond ASCII. */
export const BEYOND = 128;

const encoder = new TextEncoder();

/** Texts of at most as many characters share one array: to make one would cost more than to fill it. */
const SHARED_LENGTH = 64 * 1024;
const shared: CharacterCodes = new Uint8Array(SHARED_LENGTH);
/** What is in it: a file is checked right after it was parsed. */
let sharedText = "";

/** The codes of a text, and perhaps others behind them. They stand until the next call. */
export function characterCodes(text: string): CharacterCodes {
  if (text.length > SHARED_LENGTH) return ownCharacterCodes(text);
  if (text !== sharedText) {
    fill(shared, text);
    sharedText = text;
  }
  return shared;
}

/** The codes of a text in an array of their own. */
export function ownCharacterCodes(text: string): CharacterCodes {
  return fill(new Uint8Array(text.length), text);
}

function fill(codes: CharacterCodes, text: string): CharacterCodes {
  // UTF-8 is as long as the text where, and only where, all of it is ASCII.
  const { read, written } = encoder.encodeInto(text, codes);
  if (read === text.length && written === read) return codes;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    codes[at] = code < BEYOND ? code : BEYOND;
  }
  return codes;
}

let viewed = shared;
let view = new DataView(shared.buffer);

/** The same codes, to read four at a time; the next question is mostly about them, too. */
export function viewOf(codes: CharacterCodes): DataView {
  if (codes !== viewed) {
    viewed = codes;
    view = new DataView(codes.buffer);
  }
  return view;
}

/** Whether what lies from `from` to `to` begins with an ASCII word. */
export function beginsWith(word: string, codes: CharacterCodes, from: number, to: number): boolean {
  if (to - from < word.length) return false;
  for (let at = 0; at < word.length; at++) {
    if (codes[from + at] !== word.charCodeAt(at)) return false;
  }
  return true;
}
