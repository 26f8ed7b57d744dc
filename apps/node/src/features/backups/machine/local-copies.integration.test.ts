import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it, onTestFinished } from "vitest";
import { RESERVE_BYTES } from "../../volumes/index.js";
import { LocalCopies } from "./local-copies.js";

const MIB = 1 << 20;
const { signal } = new AbortController();

/** The copies may take 4 MiB. The data is on a tmpfs, so nothing is copied before the pause. */
function start() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-local-copies-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  function disk(name: string, bytes = 32 * MIB): string {
    const path = join(root, name);
    mkdirSync(path, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes}`, "test", path]);
    onTestFinished(() => void execFileSync("umount", [path]));
    return path;
  }
  const directory = join(disk("own", RESERVE_BYTES + 8 * MIB), "copies");
  return { disk, copies: new LocalCopies(directory, signal) };
}

describe.runIf(canMount)("the local copies of a backup", () => {
  it("leave out a directory that has another disk mounted below it", async () => {
    const { disk, copies } = start();
    await using _copies = copies;
    const source = disk("data");
    writeFileSync(join(disk("data/media"), "film"), Buffer.alloc(5 * MIB, 1));
    await copies.add("data", source, []);
    expect(copies.pathOf("data")).toBeUndefined();
  });

  it("share the free space, also if they write nothing before the pause", async () => {
    const { disk, copies } = start();
    await using _copies = copies;
    for (const name of ["first", "second"]) {
      const source = disk(name);
      writeFileSync(join(source, "file"), Buffer.alloc(3 * MIB, 1));
      await copies.add(name, source, []);
    }
    await copies.copyLast(signal);
    expect(readFileSync(join(copies.pathOf("first"), "file")).length).toBe(3 * MIB);
    expect(copies.pathOf("second")).toBeUndefined();
  });
});
