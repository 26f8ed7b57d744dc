import { afterEach, expect, it, vi } from "vitest";
import { outdatedNodeError } from "./node-version.js";

afterEach(() => vi.restoreAllMocks());

function errorOn(node) {
  vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node });
  return outdatedNodeError("flotilla");
}

it.each(["24.16.0", "26.2.0", "26.14.9"])("refuses Node %s", (version) => {
  expect(errorOn(version)).toMatch(/^error: flotilla needs Node 26\.15 or later.*\n {2}hint: /);
});

it.each(["26.15.0", "26.100.1", "27.0.0"])("accepts Node %s", (version) => {
  expect(errorOn(version)).toBeUndefined();
});
