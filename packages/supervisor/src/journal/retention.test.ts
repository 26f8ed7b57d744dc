import { expect, it } from "vitest";
import { retentionOf } from "./retention.js";

const of = (size: unknown, files: unknown) =>
  retentionOf({ "flotilla.log-max-size": `${size}`, "flotilla.log-max-file": `${files}` });

it.each([
  [1e6, 3, 1e6, 3],
  [1e6, 1, 5e5, 2],
  [1e8, 5, 1e7, 50],
  [1e3, 1_000, 1e5, 10],
])("keeps %d bytes × %d files in segments of %d × %d", (size, files, bytes, segments) => {
  expect(of(size, files)).toEqual({ segmentBytesMax: bytes, segmentsMax: segments });
});

it("leaves the default for labels that are absent or no positive numbers", () => {
  expect([retentionOf({}), of("10m", 1), of(1e6, 0)]).toEqual([undefined, undefined, undefined]);
});
