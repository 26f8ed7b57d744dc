import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../support/temporary.js";

const packageFolder = join(import.meta.dirname, "../..");
const SCRIPT = join(packageFolder, "../../scripts/run-typescript.mjs");
/** As Debian's installer writes it. */
const HOSTS = "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n";

test("localhost is listened on at 127.0.0.1, where etcd's clients dial", async (context) => {
  const mayMount = spawnSync("unshare", ["--mount", "true"]).status === 0;
  if (!mayMount) return context.skip("another /etc/hosts takes root, and a namespace of mounts");
  const loopback = networkInterfaces()["lo"] ?? [];
  if (!loopback.some(({ address }) => address === "::1")) return context.skip("there is no ::1");
  await using directory = await temporaryDirectory();
  const hosts = join(directory.path, "hosts");
  await writeFile(hosts, HOSTS);
  const inside = `mount --bind "$0" /etc/hosts && exec "$@"`;
  const command = [process.execPath, SCRIPT, "test/localhost/listeners.ts"];
  const child = spawn("unshare", ["--mount", "sh", "-c", inside, hosts, ...command], {
    cwd: packageFolder,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  const urls = JSON.parse(line ?? "[]") as readonly string[];
  expect(urls).toHaveLength(4);
  for (const url of urls) {
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    await once(socket, "connect");
    socket.destroy();
  }
  child.stdin.end();
  expect(await ended).toEqual([0, null]);
});
