import { printable } from "../printable.js";

const LENGTH_MAX = 200;

/** Completes "the message must be". */
export const MESSAGE_RULE: string = `one line of at most ${LENGTH_MAX} characters, without control characters`;

/** Tells whether a text may be the message of a revision. */
export function isRevisionMessage(text: string): boolean {
  return text.length <= LENGTH_MAX && printable(text) === text;
}
