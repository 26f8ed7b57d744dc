import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { supervise } from "./run.js";

it.each(["Secret", "Config"])("supervise refuses only the units that use %s=", async (key) => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-supervise-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const text = `[Service]\nType=oneshot\nExecStart=/bin/echo ran\n[X-Flotilla]\n${key}=password\n`;
  writeFileSync(join(directory, "app.service"), text);
  writeFileSync(join(directory, "reset.service"), `${text}${key}=\n`);
  const options = { state: join(directory, "state"), untilIdle: true, keep: "0", quiet: false };
  const lines: string[] = [];
  const run = (unit: string) => supervise(directory, [unit], options, (line) => lines.push(line));

  await expect(run("app")).rejects.toThrow(`${key}= in app.service needs a cluster`);
  await run("reset");
  expect(lines).toContainEqual(expect.stringContaining("app.service needs a cluster"));
  expect(lines).toContainEqual(expect.stringMatching(/^reset\.service .*: ran$/));
});
