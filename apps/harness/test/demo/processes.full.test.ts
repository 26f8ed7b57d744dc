import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { temporaryDirectory } from "../support.js";
import { runDemo, testSite } from "./run-demo.js";

it("the demo runs processes and says what is missing if containers cannot run", async () => {
  const PATH = temporaryDirectory();
  const perl = execFileSync("sh", ["-c", "command -v perl"], { encoding: "utf8" }).trim();
  symlinkSync(perl, join(PATH, "perl"));
  const { code, stdout, stderr } = await runDemo(await testSite(), [], { PATH });
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/Containers cannot run here.*apt-get install busybox-static/s);
  expect(stdout).toMatch(/web@1\.service moved from n\d to n\d and answers again: [\d.]+ s/);
});
