import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect as connectSocket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../src/client/index.js";

const packageFolder = join(import.meta.dirname, "../..");
const SCRIPT = join(packageFolder, "../../scripts/run-typescript.mjs");
const FILES_MAX = 200;

test("a member survives more connections than its open-file limit", async () => {
  const command = `ulimit -n ${FILES_MAX}; exec "$0" "$1" test/bad-input/crowded-member.ts`;
  const member = spawn("/bin/sh", ["-c", command, process.execPath, SCRIPT], {
    cwd: packageFolder,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(member, "exit");
  onTestFinished(() => void member.kill("SIGKILL"));
  const lines = createInterface(member.stdout)[Symbol.asyncIterator]();
  const url = String((await lines.next()).value);
  const { hostname, port } = new URL(url);
  const crowd = await Promise.all(
    Array.from({ length: 2 * FILES_MAX }, async () => {
      const socket = connectSocket(Number(port), hostname).on("error", () => {});
      await once(socket, "connect");
      return socket.resume();
    }),
  );
  member.stdin.write("go on\n");
  expect((await lines.next()).value).toBe("written");

  for (const socket of crowd) socket.destroy();
  const client = connect({ endpoints: [url] });
  expect((await client.get("k"))?.version).toBe(20);
  await client.close();
  member.stdin.end("done\n");
  expect(await ended).toEqual([0, null]);
});
