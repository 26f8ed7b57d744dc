import type { JsonObject } from "@bufbuild/protobuf";

/**
 * Serializes a message incrementally from its pieces, so that a large response is never built at
 * once. Each piece may add elements to one shared list. No other field may occur twice.
 */
export function* jsonOfPieces(pieces: Iterable<JsonObject>): Generator<string, void, undefined> {
  let separator = "";
  let hasList = false;
  /** Fields that arrive while the list is open are written after it. */
  const later: string[] = [];
  yield "{";
  for (const piece of pieces) {
    let text = "";
    for (const [name, value] of Object.entries(piece)) {
      if (!Array.isArray(value)) {
        const field = `${JSON.stringify(name)}:${JSON.stringify(value)}`;
        if (hasList) later.push(field);
        else {
          text += separator + field;
          separator = ",";
        }
        continue;
      }
      const elements = value.map((one) => JSON.stringify(one)).join();
      text += hasList ? `,${elements}` : `${separator}${JSON.stringify(name)}:[${elements}`;
      hasList = true;
    }
    yield text;
  }
  const rest = later.join();
  yield `${hasList ? "]" : ""}${rest === "" ? "" : `,${rest}`}}`;
}
