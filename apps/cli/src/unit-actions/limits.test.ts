import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../test/context.js";
import { runCli } from "../../test/run-cli.js";
import { instancesToScale } from "./scale.js";
// The CLI loads this on demand, which would count against the first test's timeout.
import "../commands/units/lint.js";
import { readUnitFile, unitArgument } from "@flotilla/deploy/internal/units";

const folder = mkdtempSync(join(tmpdir(), "flotilla-limits-"));
afterAll(() => rmSync(folder, { recursive: true }));

function put(name: string, bytes?: number): string {
  const path = join(folder, name);
  writeFileSync(path, "[Service]\nExecStart=/bin/true\n");
  if (bytes !== undefined) truncateSync(path, bytes);
  return path;
}

const TOO_LARGE = 1024 * 1024 + 1;
const huge = put("huge.service", TOO_LARGE);
mkdirSync(join(folder, "web.service.d"));
put("web.service.d/huge.conf", TOO_LARGE);

it.each([
  ["a file to lint", ["lint", huge], "huge.service"],
  ["a file to format", ["format", huge], "huge.service"],
  ["a drop-in", ["lint", put("web.service")], "huge.conf"],
  ["a unit of a search path", ["cat", "--path", folder, "huge"], "huge.service"],
])("refuses %s above 1 MiB", async (_, args, name) => {
  const { text, code } = await runCli(["units", ...args]);
  expect(text.slice(0, 500)).toContain(`${name} is larger than the limit of 1 MiB`);
  expect(code).toBe(2);
});

it("lints a file beside one that is too large", async () => {
  expect((await runCli(["units", "lint", put("small.service")])).code).toBe(0);
});

it("stops reading standard input at the limit", async () => {
  const chunks = Array.from({ length: 5 }, () => Buffer.alloc(1024 * 1024, "#"));
  const spy = vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from(chunks) as never);
  onTestFinished(() => spy.mockRestore());
  expect((await runCli(["units", "lint", "-"])).text.slice(0, 500)).toContain("limit of 1 MiB");
});

it("refuses to submit a file above the limit", () => {
  expect(() => readUnitFile(unitArgument(huge))).toThrow("limit of 1 MiB");
  expect(readUnitFile(unitArgument(put("full.service", TOO_LARGE - 1)))?.length).toBe(
    TOO_LARGE - 1,
  );
});

it("names the limit of scale without asking the cluster", async () => {
  await expect(instancesToScale(contextOf({}).context, "web@", "10000000")).rejects.toThrow(
    "the limit is 99999 instances",
  );
});
