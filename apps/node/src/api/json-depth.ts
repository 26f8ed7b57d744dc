import { NodeError } from "../errors.js";

const DEPTH_MAX = 64;
const [QUOTE, BACKSLASH, OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\[]{}');

/**
 * Refuses deeply nested JSON before it is parsed. Building millions of levels would stall the daemon,
 * and code that walks the result would overflow the stack.
 *
 * @throws NodeError `bad-request`
 */
export function checkJsonDepth(json: Uint8Array): void {
  let depth = 0;
  let inString = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) inString = !inString;
    else if (inString) at += Number(byte === BACKSLASH);
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) depth--;
    else if ((byte === OPEN_LIST || byte === OPEN_OBJECT) && ++depth > DEPTH_MAX) {
      const message = `the body is nested deeper than the limit of ${DEPTH_MAX} levels`;
      throw new NodeError("bad-request", message);
    }
  }
}
