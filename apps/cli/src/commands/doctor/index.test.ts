import { expect, it } from "vitest";
import { shortened } from "./index.js";

it("prints ten findings of a kind, and still prints the first of another kind", () => {
  const finding = (code, where, cause?) => ({ code, where, id: `${code}:${where}`, cause });
  const failed = Array.from({ length: 12 }, (_, i) => finding("unit-failed", `u${i}`));
  const waiting = finding("unit-waiting", "app", "unit-failed:u11");
  const unhealthy = finding("unit-unhealthy", "web");
  expect(shortened([...failed, waiting, unhealthy])).toEqual([
    ...failed.slice(0, 10),
    unhealthy,
    expect.objectContaining({ what: expect.stringMatching(/^3 more findings/) }),
  ]);
});
