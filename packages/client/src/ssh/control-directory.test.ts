import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { withLock } from "./control-directory.js";

it("releases its lock, which is a dangling symbolic link", async () => {
  const directory = mkdtempSync(join(tmpdir(), "lock-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const held = await withLock(join(directory, "lock"), async () => readdirSync(directory));
  expect([held, readdirSync(directory)]).toEqual([["lock"], []]);
});
