import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { main } from "./main.js";

/** Lints a folder with these files. Returns the exit code and the first line of each message. */
function lint(files, ...args) {
  const folder = mkdtempSync(join(tmpdir(), "units-lint-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const lines = [];
  const print = (text) => lines.push(text.split("\n")[0].replace(`${folder}/`, ""));
  return [main([...args, folder], print, print), ...lines];
}

it("accepts units and Quadlet files that their drop-ins complete", () => {
  const files = {
    "web.service": "[Service]\nRestart=always\n",
    "web.service.d/start.conf": "[Service]\nExecStart=/usr/bin/web\n",
    "more/db.container": "[Container]\nPull=never\n",
    "more/db.container.d/image.conf": "[Container]\nImage=localhost/db\n",
    "masked.service": "",
    "README.md": "# Units",
  };
  expect(lint(files)).toEqual([0]);
});

it("reports each finding once, and fails from the given severity", () => {
  const files = {
    "a.service": "[Service]\nExecStart=/bin/a\n",
    "db.container": "[Container]\nImage=localhost/db\n",
    "service.d/all.conf": "[Service]\nRestrat=always\n",
  };
  const warning = expect.stringMatching(/^service.d\/all.conf:2:1: warning: Unknown key Restrat=/);
  expect(lint(files)).toEqual([1, warning]);
  expect(lint(files, "--fail-on=error")).toEqual([0, warning]);
  const error = expect.stringMatching(/^db.container:.* error: .*Image=/);
  expect(lint({ "db.container": "[Container]\n" }, "--fail-on=error")).toEqual([1, error]);
});

it("exits with 2 if it has nothing to check, or does not understand its arguments", () => {
  expect(lint({})).toEqual([2, expect.stringContaining("there are no unit files")]);
  expect(lint({}, "gone.service")).toEqual([
    2,
    expect.stringContaining("cannot read gone.service"),
  ]);
  expect(lint({}, "--fail-on=fatal")).toEqual([2, expect.stringContaining("--fail-on takes")]);
});
