import { appendFileSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type Position, readLog } from "./log-files.js";

it("reads each whole line once, across a rotation", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-log-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "access.log");
  let position: Position | undefined;
  let gaps = 0;
  const next = async () => {
    const lines: string[] = [];
    position = await readLog(
      directory,
      position,
      (more) => lines.push(...more),
      () => gaps++,
    );
    return lines;
  };
  expect(await next()).toEqual([]);
  const many = Array.from({ length: 30_000 }, (_, i) => `é${i}`);
  appendFileSync(file, `${many.join("\n")}\nha`);
  expect((await next()).join()).toBe(many.join());
  appendFileSync(file, "lf\n");
  renameSync(file, join(directory, "access-2026-01-01T00-00-00.000.log"));
  appendFileSync(file, "new\n");
  symlinkSync(import.meta.filename, join(directory, "access-link.log"));
  expect(await next()).toEqual(["half", "new"]);
  expect(await next()).toEqual([]);
  appendFileSync(file, `${"x".repeat(70_000)}\nlast\n`);
  expect((await next()).at(-1)).toBe("last");
  expect(gaps).toBe(0);
  appendFileSync(`${file}.new`, "later\n");
  renameSync(`${file}.new`, file);
  expect((await next()).at(-1)).toBe("later");
  expect(gaps).toBe(1);
});
