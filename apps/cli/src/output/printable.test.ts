import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { runCli } from "../../test/run-cli.js";
import { forStream } from "./printable.js";

/** Sets the title, clears the screen (also in the 8-bit form) and returns to the line's start. */
const ESCAPES = "one\x1b]0;title\x07\x1b[2J\x9b2J\rtwo";
const CONTROL = /(?![\n\t])\p{Cc}/u;
const NAME = "web.service";
const LINE = {
  unit: NAME,
  machine: "m1",
  cursor: 1,
  source: "stdout",
  priority: 6,
  timestamp: 0,
  pid: 7,
  identifier: ESCAPES,
  message: ESCAPES,
  fields: { NOTE: ESCAPES },
};
const UNIT = {
  name: NAME,
  hash: "abc",
  desired: "launched",
  current: "launched",
  states: [],
  description: ESCAPES,
  content: `[Unit]\nDescription=${ESCAPES}\n`,
};
const STATUS = {
  name: NAME,
  machine: "m1",
  ip: "10.0.0.1",
  load: "loaded",
  active: "active",
  sub: "running",
  result: "success",
  changedAt: 0,
  description: ESCAPES,
  statusText: ESCAPES,
  journal: [LINE],
};
const RESPONSES: Record<string, unknown> = {
  machines: [],
  units: [UNIT],
  [NAME]: UNIT,
  status: [STATUS],
  journal: LINE,
};

const server = createServer((request, response) => {
  const body = RESPONSES[/([^/?]*)(\?|$)/.exec(request.url ?? "")?.[1] ?? ""];
  response.writeHead(body ? 200 : 400, { "content-type": "application/json" });
  response.end(`${JSON.stringify(body ?? { error: { code: "bad-request", message: ESCAPES } })}\n`);
}).listen(0, "127.0.0.1");
await once(server, "listening");
const endpoint = `--endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const folder = mkdtempSync(join(tmpdir(), "flotilla-escapes-"));
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

async function output(command: string, isTTY: boolean): Promise<string> {
  return (await runCli([endpoint, ...command.split(" ")], { isTTY })).text;
}

it.each(["status web", "logs web", "logs web -o verbose", "list-unit-files -o wide"])(
  "%s escapes control characters even in a pipe, which may end in a pager",
  async (command) => {
    const text = await output(command, false);
    expect(text).toContain("one\\x1b]0;title\\x07");
    expect(text).not.toMatch(CONTROL);
  },
);

it.each(["cat web", "logs web -o cat", "explain web"])(
  "%s escapes them on a terminal only",
  async (command) => {
    expect(await output(command, false)).toContain(ESCAPES);
    const text = await output(command, true);
    expect(text).toContain("one\\x1b]0;title\\x07");
    expect(text).not.toMatch(CONTROL);
  },
);

it("escapes them in local unit files too", async () => {
  const file = join(folder, NAME);
  writeFileSync(file, UNIT.content);
  const { text } = await runCli(["units", "format", file], { isTTY: true });
  expect(text).toContain("one\\x1b]0;title\\x07");
  expect(text).not.toMatch(CONTROL);
});

it("keeps the CLI's own colours, but none that stays on or hides text", async () => {
  expect(await output("status web", true)).toContain("\x1b[32m●\x1b[0m");
  expect(forStream({ isTTY: true }, "\x1b[31mred\r\n\x1b[8mhidden\x1b[0m")).toBe(
    "\\x1b[31mred\n\\x1b[8mhidden\\x1b[0m",
  );
});
