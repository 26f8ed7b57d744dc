import { BEYOND, type CharacterCodes } from "./character-codes.js";
import { ARGUMENT, DIGIT, LETTER, NAME, PART, SCRIPT, TEXT, WORD } from "./characters.js";
/** The class bits of each character code. */
export const CLASSES: Uint8Array = new Uint8Array(BEYOND + 1).map((_, code) => {
  if (code === BEYOND) return TEXT | WORD;
  const char = String.fromCharCode(code);
  if (!/[ -~]/.test(char)) return 0;
  return (
    (/[%#;]/.test(char) ? 0 : TEXT) |
    (/[%#;"'\\]/.test(char) ? 0 : WORD) |
    (/[%#;"'\\|&<>(`$*]/.test(char) ? 0 : ARGUMENT) |
    (/[%#;"'\\ .,(`*]/.test(char) ? 0 : PART) |
    (/[A-Za-z0-9:_-]/.test(char) ? NAME : 0) |
    (/[A-Za-z]/.test(char) ? LETTER : 0) |
    (/[0-9]/.test(char) ? DIGIT : 0) |
    (/[`($*]/.test(char) ? SCRIPT : 0)
  );
});

/** True if a character is in one of the classes `of`. */
export function isOf(code: number, of: number): boolean {
  return (CLASSES[code]! & of) !== 0;
}

/**
 * True if all characters share a class in `of`. Most text does, so this is the hot path: the loop
 * is unrolled four times and keeps the table in a local variable.
 */
export function allInClass(codes: CharacterCodes, from: number, to: number, of: number): boolean {
  const classes = CLASSES;
  let common = of;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    common &=
      classes[codes[at]!]! &
      classes[codes[at + 1]!]! &
      classes[codes[at + 2]!]! &
      classes[codes[at + 3]!]!;
  }
  for (; at < to; at++) common &= classes[codes[at]!]!;
  return common !== 0;
}

/** Returns the end of the run of characters in class `of` that starts at `from`. */
export function endOf(codes: CharacterCodes, from: number, to: number, of: number): number {
  const classes = CLASSES;
  let at = from;
  while (at < to && (classes[codes[at]!]! & of) !== 0) at++;
  return at;
}
