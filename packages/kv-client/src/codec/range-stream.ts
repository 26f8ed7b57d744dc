import type { KeyValuePair, RangeResult, ResponseHeader } from "../api/types.js";
import { writePair } from "./pair.js";
import { readRangeResponse, type WithHeader, writeRangeResponse } from "./range.js";
import type { Reader } from "./reader.js";
import type { Writer } from "./writer.js";

/** The fields sent only with the last part of a range stream. */
export interface RangeStreamEnd {
  readonly header: ResponseHeader;
  readonly end: Omit<RangeResult, "kvs">;
}

/** Writes one part. `last` is null except for the last part. */
export function writeRangeStreamResponse(
  writer: Writer,
  kvs: readonly KeyValuePair[],
  last: RangeStreamEnd | null,
): void {
  const mark = writer.mark;
  if (last !== null) writeRangeResponse(writer, last.header, { kvs, ...last.end });
  else for (let i = kvs.length - 1; i >= 0; i--) writePair(writer, 2, kvs[i] as KeyValuePair);
  writer.close(1, mark);
}

/** Reads one part. Its header is empty if none was sent. */
export function readRangeStreamResponse(reader: Reader): WithHeader<RangeResult> {
  let part: WithHeader<RangeResult> | null = null;
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const outer = reader.enter();
    part = readRangeResponse(reader);
    reader.leave(outer);
  }
  // An empty message decodes as an empty part.
  return part ?? readRangeResponse(reader);
}
