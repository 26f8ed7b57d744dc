import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";

const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;

/** Frees 60 of 64 MB in blocks that glibc takes from its heap, and prints how much a trim returns. */
const PROGRAM = `
  const { loadMallocTrim } = require(${JSON.stringify(join(import.meta.dirname, "malloc-trim.ts"))});
  const trim = loadMallocTrim();
  const { malloc, memset, free } = require("node:ffi").dlopen("libc.so.6", {
    malloc: { arguments: ["uint64"], return: "pointer" },
    memset: { arguments: ["pointer", "int32", "uint64"], return: "pointer" },
    free: { arguments: ["pointer"] },
  }).functions;
  const blocks = Array.from({ length: 1024 }, () => memset(malloc(65536n), 1, 65536n));
  for (const [index, block] of blocks.entries()) if (index % 16 !== 15) free(block);
  const before = process.memoryUsage.rss();
  trim();
  console.log(Math.round((before - process.memoryUsage.rss()) / 2 ** 20));
  process.emitWarning("another warning");
`;

it.runIf(hasGlibc)("returns the holes in the heap, and hides only its own warning", () => {
  const { stdout, stderr } = spawnSync(process.execPath, ["-e", PROGRAM], { encoding: "utf8" });
  expect(Number(stdout), stderr).toBeGreaterThan(40);
  expect(stderr).not.toContain("FFI");
  expect(stderr).toContain("another warning");
});

it("does nothing in a Node without FFI", () => {
  const program = `require(process.argv[1]).loadMallocTrim()()`;
  const args = [
    "--no-experimental-ffi",
    "-e",
    program,
    join(import.meta.dirname, "malloc-trim.ts"),
  ];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
});
