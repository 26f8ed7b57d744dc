import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { UPLOAD_SCRIPTS } from "@flotilla/units/internal";
import { expect, it, onTestFinished } from "vitest";

it("keeps the writes to every version of an upload, and restores them in a rollback", async () => {
  const root = fs.mkdtempSync(join(tmpdir(), "flotilla-upload-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const copy = join(root, "copy");
  const file = join(copy, "content/app.ini");
  const sh = (script, ...parts) => execFileSync("/bin/sh", ["-c", script, copy, ...parts]);
  const start = (version) => {
    sh(UPLOAD_SCRIPTS.release);
    fs.mkdirSync(join(root, "content"), { recursive: true });
    fs.writeFileSync(join(root, "content/app.ini"), version);
    execFileSync("tar", ["-czf", "upload.tgz", "content"], { cwd: root });
    sh(UPLOAD_SCRIPTS.unpackWritable, join(root, "upload.tgz"));
    return fs.readFileSync(file, "utf8");
  };
  // File times advance in clock ticks, and a write within the tick of the unpacking is not seen.
  const write = (text) =>
    expect
      .poll(() => {
        fs.writeFileSync(file, text);
        return fs.statSync(file).ctimeMs;
      })
      .toBeGreaterThan(fs.statSync(join(copy, "version")).mtimeMs);

  fs.mkdirSync(copy);
  expect(start("good")).toBe("good");
  await write("good, changed");
  expect(start("bad")).toBe("bad");
  await write("bad, changed");
  expect(start("good")).toBe("good, changed");
  expect(start("good")).toBe("good, changed");
  expect(start("other")).toBe("other");
  expect(start("bad")).toBe("bad, changed");
});
