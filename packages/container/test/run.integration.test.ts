import { randomBytes } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import { run } from "../src/index.js";
import { busyboxLayer, IMAGE_RUNTIMES } from "./images.js";
import { temporaryDirectory, testRuntime } from "./support.js";

const sh = (script) => ["sh", "-c", script];

it("returns the exit status and both streams, and leaves no process", async () => {
  const command = sh("setsid sleep 1000 & echo $!; echo $A >&2; exit 3");
  const result = await run(await testRuntime(), { command, environment: { A: "a" } });
  expect(result).toMatchObject({ exit: { code: 3 }, stderr: Buffer.from("a\n"), timedOut: false });
  expect(Number(result.stdout)).toBeGreaterThan(1);
  await expect.poll(() => existsSync(`/proc/${Number(result.stdout)}`)).toBe(false);
});

it("passes text, and a stream larger than any buffer", async () => {
  const runtime = await testRuntime();
  for (const input of ["text", ""]) {
    expect(`${(await run(runtime, { command: ["cat", "/dev/stdin"], input })).stdout}`).toBe(input);
  }
  const chunks = Array.from({ length: 10 }, () => randomBytes(2 ** 20));
  const { stdout } = await run(runtime, { command: ["cat"], input: Readable.from(chunks) });
  expect(stdout.equals(Buffer.concat(chunks))).toBe(true);
});

it("streams in both directions, and does not wait for input that the program ignores", async () => {
  const input = new PassThrough();
  const command = sh("echo ask; read answer; exit $answer");
  const { exit } = await run(await testRuntime(), {
    command,
    input,
    onOutput: () => void input.write("7\n"),
  });
  expect([exit, input.destroyed]).toEqual([{ type: "exited", code: 7 }, true]);
});

it("kills the program, and does not end its input, if the input fails", async () => {
  const [runtime, directory] = [await testRuntime(), await temporaryDirectory()];
  const command = sh(`echo ready; cat; touch ${directory}/committed`);
  const input = new PassThrough();
  const onOutput = () => input.destroy(new Error("broken"));
  await expect(run(runtime, { command, input, onOutput })).rejects.toThrow("broken");
  const missing = createReadStream(join(directory, "missing"));
  await expect(run(runtime, { command, input: missing })).rejects.toThrow("ENOENT");
  expect(existsSync(`${directory}/committed`)).toBe(false);
});

it("keeps the deadline against a program that ignores signals and a reader that hangs", async () => {
  const options = { command: sh("trap '' TERM; yes"), onOutput: () => new Promise(() => {}) };
  const result = await run(await testRuntime(), { ...options, timeoutMs: 300 });
  expect(result).toMatchObject({ exit: { signal: "SIGKILL" }, timedOut: true });
});

it("rejects with the reason of an abort", async () => {
  const controller = new AbortController();
  const options = { signal: controller.signal, onOutput: () => controller.abort("enough") };
  const command = sh("echo ready; sleep 1000");
  await expect(run(await testRuntime(), { ...options, command })).rejects.toBe("enough");
});

it.each([
  [{ command: ["/no/such/program"] }, "not-started"],
  [{ command: ["yes"], maxOutputBytes: 1000 }, "too-much-output"],
  [{ command: "ls -l" }, "invalid-argument"],
  [{ command: ["true"], timeoutMs: 2 ** 31 }, "invalid-argument"],
])("rejects %j", async (options, code) => {
  await expect(run(await testRuntime(), options)).rejects.toMatchObject({ code });
});

it("runs without a limit that it cannot enforce only on request", async () => {
  const runtime = await testRuntime({ cgroups: "none" });
  const options = { command: ["true"], sandbox: { tasksMax: 5 } };
  await expect(run(runtime, options)).rejects.toThrow("cannot enforce tasksMax");
  const ignored = [];
  const { exit } = await run(runtime, {
    ...options,
    onIgnoredLimits: (all) => ignored.push(...all),
  });
  expect([exit.code, ignored]).toEqual([0, ["tasksMax"]]);
});

describe.each(IMAGE_RUNTIMES)("in a container of %s", (oci) => {
  it("passes input, and keeps a deadline that ends during the start or after it", async () => {
    const directory = await temporaryDirectory();
    const root = {
      layers: [await busyboxLayer()],
      upper: `${directory}/upper`,
      work: `${directory}/work`,
    };
    const [runtime, container] = [await testRuntime({ oci }), { root, network: "none" }];
    const options = { command: ["cat", "/dev/stdin"], input: "text", user: "1000", container };
    expect(`${(await run(runtime, options)).stdout}`).toBe("text");
    for (const timeoutMs of [1, 500]) {
      const result = await run(runtime, { command: ["sleep", "1000"], container, timeoutMs });
      expect(result.timedOut).toBe(true);
    }
  });
});
