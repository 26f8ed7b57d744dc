import { once } from "node:events";
import { readFileSync } from "node:fs";
import { cp, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { basename, dirname, join } from "node:path";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { expect, test } from "vitest";
import { HELPER } from "./built.js";
import { HOST, observe, temporaryDirectory, testRuntime, until } from "./support.js";

const skip = !canCreateCgroups;
if (skip) console.warn("skipped: spare children need cgroups, and root to make them");

const childrenOf = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);

test.skipIf(skip)(
  "a child that waits becomes the next process, as if it was forked for it",
  async () => {
    const runtime = await testRuntime();
    const { sandbox, output, shell } = await observe(runtime);
    const script = "ls /proc/self/fd | tr '\\n' ' '; ulimit -n; umask; pwd; cat /proc/self/cgroup";
    await shell(script);
    const first = output.stdout;
    await until(() => childrenOf(runtime.helperPid).length === 1);
    const [spare] = childrenOf(runtime.helperPid);
    output.stdout = "";
    const second = await sandbox.exec({
      path: "/bin/sh",
      argv: ["sh", "-c", script],
      environment: { PATH: "/usr/bin:/bin" },
    });
    expect(second.pid).toBe(spare);
    expect(await second.exited).toEqual({ type: "exited", code: 0 });
    expect(output.stdout).toBe(first);
  },
);

test.skipIf(skip)("a child that waits can have users of its own", async () => {
  const runtime = await testRuntime();
  const { shell } = await observe(runtime);
  await shell("true");
  await until(() => childrenOf(runtime.helperPid).length === 1);
  const end = await shell("true", { user: "nobody", protection: { ownUsers: true } });
  expect(end).toEqual({ type: "exited", code: 0 });
});

test.skipIf(skip)("a child that was killed while it waited is forgotten", async () => {
  const runtime = await testRuntime();
  const { shell } = await observe(runtime);
  await shell("true");
  await until(() => childrenOf(runtime.helperPid).length === 1);
  process.kill(childrenOf(runtime.helperPid)[0] ?? 0, "SIGKILL");
  await until(() => childrenOf(runtime.helperPid).length === 0);
  expect(await shell("true")).toEqual({ type: "exited", code: 0 });
  await until(() => childrenOf(runtime.helperPid).length === 1);
});

test.skipIf(skip)("a child that waits keeps no socket open that was closed", async () => {
  const runtime = await testRuntime();
  const address = { family: "inet", host: HOST, port: 0 } as const;
  const listener = await runtime.listen({ id: "s", type: "stream", address });
  await (await observe(runtime)).shell("true");
  await until(() => childrenOf(runtime.helperPid).length === 1);
  await listener.close();
  // Soon: a child that was forked just now has yet to close what it has.
  await until(async () => {
    const server = createServer().listen(listener.port, HOST);
    const isFree = await once(server, "listening").then(
      () => true,
      () => false,
    );
    server.close();
    return isFree;
  });
});

test.skipIf(skip)("where the kernel has no close_range, no child waits", async () => {
  const directory = join(await temporaryDirectory(), "helper");
  await cp(dirname(HELPER), directory, { recursive: true });
  const change = async (file: string, from: RegExp, to: string): Promise<void> => {
    const path = join(directory, file);
    const text = await readFile(path, "utf8");
    expect(text).toMatch(from);
    await writeFile(path, text.replace(from, to));
  };
  await change("System.pm", /close_range => \d+/g, "close_range => 9999");
  // So that the next start comes before it has found out.
  await change("Spare.pm", /(?=close_others\()/, "select undef, undef, undef, 0.5; ");
  const { shell } = await observe(await testRuntime({ helper: join(directory, basename(HELPER)) }));
  expect(await shell("true")).toEqual({ type: "exited", code: 0 });
  expect(await shell("true")).toEqual({ type: "exited", code: 0 });
});
