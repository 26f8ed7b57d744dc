/**
 * Codes of the characters that are special in unit files. They are in one module so that the build
 * inlines them, which matters in loops over text.
 */
export const NUL = 0;
export const TAB = 9;
export const LF = 10;
export const CR = 13;
export const SPACE = 32;
export const EXCLAMATION = 33;
export const QUOTE = 34;
export const HASH = 35;
export const DOLLAR = 36;
export const PERCENT = 37;
export const APOSTROPHE = 39;
export const STAR = 42;
export const PLUS = 43;
export const COMMA = 44;
export const MINUS = 45;
export const DOT = 46;
export const SLASH = 47;
export const ZERO = 48;
export const COLON = 58;
export const SEMICOLON = 59;
export const EQUALS = 61;
export const AT = 64;
export const BRACKET = 91;
export const BACKSLASH = 92;
export const CLOSING_BRACKET = 93;
export const UNDERSCORE = 95;
export const LETTER_I = 105;
export const BRACE = 123;
export const BAR = 124;
export const TILDE = 126;

/** The first of the character class bits: free text, without `%`, `#` and `;`. */
export const TEXT = 1;
/** Characters that need no quoting or escaping, including the space. */
export const WORD = 2;
/** Like `WORD`, for command arguments, so it also excludes shell syntax. */
export const ARGUMENT = 4;
/** Ordinary path characters. Dots and unusual characters are excluded and checked separately. */
export const PART = 8;
/** Unit name characters, except the dot. */
export const NAME = 16;
export const LETTER = 32;
export const DIGIT = 64;
/** Characters that start an expansion in a quoted shell script. */
export const SCRIPT = 128;
