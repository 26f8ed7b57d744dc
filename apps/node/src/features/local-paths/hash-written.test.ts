import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import HASH_WRITTEN from "./hash-written.sh?raw";

it("hashes a limited number of the files that are newer than their upload", () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla upload-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "content"));
  for (const name of ["a b", "c", "d"]) writeFileSync(join(directory, "content", name), name);
  const hashes = () => `${execFileSync("sh", ["-c", HASH_WRITTEN, directory, "2"])}`;
  expect(hashes()).toBe("");

  const version = join(directory, "version");
  writeFileSync(version, "1");
  expect(hashes()).toBe("");
  utimesSync(version, 0, 0);
  expect(hashes().match(/[0-9a-f]{64} {2}content\//g)).toHaveLength(2);
});
