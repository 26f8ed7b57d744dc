import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withPins } from "@flotilla/client/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { NodeError } from "../../errors.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { SecretHook } from "./hook.js";
import { MemoryDirectory } from "./memory-directory.js";

function setUp(use, fetch) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-hook-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const source = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nSecret=${use}\n`;
  const content = withPins(source, { "secret:db": "1-00" });
  const stop = new AbortController();
  const { model } = parseUnit("a.service", content);
  const request = { name: "a.service", model, content, signal: stop.signal, progress: vi.fn() };
  const prepare = () =>
    new SecretHook({ memory: new MemoryDirectory(directory, "m1"), fetch }).prepare(request);
  return { prepare, request, stop, directory };
}

it("waits for a manager, and needs none after a restart of the daemon", async () => {
  const fetch = vi.fn().mockRejectedValueOnce(new NodeError("machine-unreachable", "n1 is down"));
  fetch.mockResolvedValueOnce(Buffer.from("value"));
  const { prepare, request } = setUp("db,type=env,target=DB", fetch);
  expect(await prepare()).toEqual({ environment: { DB: "value" } });
  expect(request.progress).toHaveBeenCalledWith("waiting for secret db: n1 is down");
  expect(await prepare()).toEqual({ environment: { DB: "value" } });
  expect(fetch).toHaveBeenCalledTimes(2);
});

it("finds a missing secret ahead of a start, and leaves the present run its files", async () => {
  const fetch = () => Promise.reject(new NodeError("not-found", "no secret db"));
  const { request, directory } = setUp("db", fetch);
  const memory = new MemoryDirectory(directory, "m1");
  const files = await memory.unitDirectory(request.name);
  const hook = new SecretHook({ memory, fetch });
  await expect(hook.prepareAhead(request)).rejects.toThrow("no secret db");
  expect([existsSync(files), hook.active.size]).toEqual([true, 0]);
});

it("stops waiting when the unit is stopped", async () => {
  const { prepare, request, stop } = setUp("db", () => Promise.reject(new Error("down")));
  request.progress.mockImplementation(() => stop.abort(new Error("stopped")));
  await expect(prepare()).rejects.toThrow("stopped");
});

it.each([
  [Buffer.of(65, 0), "not UTF-8 text"],
  [Buffer.of(255), "not UTF-8 text"],
  [Buffer.alloc(128 * 1024, 65), "larger than 128 KiB"],
])("refuses a value that a variable cannot hold (%#)", async (value, reason) => {
  const { prepare } = setUp("db,type=env", async () => value);
  await expect(prepare()).rejects.toThrow(reason);
});

it("reads all variables from one value of type=variables", async () => {
  const environment = { A: "a\n$b", "log.level": "" };
  const value = Buffer.from(JSON.stringify(environment));
  expect(await setUp("db,type=variables", async () => value).prepare()).toEqual({ environment });
});

it.each(["hunter2", '["hunter2"]', '{"A=": "hunter2"}', '{"A": ["hunter2"]}'])(
  "refuses %s as variables, without quoting it",
  async (text) => {
    const { prepare } = setUp("db,type=variables", async () => Buffer.from(text));
    await expect(prepare()).rejects.toThrow(
      /^cannot read .* db: it is not a JSON object of strings$/,
    );
  },
);

it("writes nothing through a link in place of its directory", async () => {
  const { prepare, directory } = setUp("db", async () => Buffer.from("value"));
  symlinkSync(directory, join(directory, "flotilla-secrets-m1"));
  await expect(prepare()).rejects.toThrow("not a directory of flotillad's user");
});
