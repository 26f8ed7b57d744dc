import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { openPorts } from "./unit-ports.js";

const LISTEN = `
  const open = (host) => new Promise((done) => {
    const server = net.createServer().listen(0, host, () => done(server.address().port));
  });
  Promise.all([open("0.0.0.0"), open("127.0.0.1")]).then((ports) => console.log(ports.join()));
  process.stdin.resume().on("end", () => process.exit());`;

it("counts neither loopback nor the ports of a neighbour in the same namespace", async () => {
  const neighbour = createServer().listen(0, "0.0.0.0");
  await once(neighbour, "listening");
  const shell = spawn("sh", ["-c", '"$0" -e "$1"; true', process.execPath, LISTEN]);
  onTestFinished(() => {
    shell.stdin.end();
    neighbour.close();
  });
  const [outer, local] = String(await once(shell.stdout, "data"))
    .split(",")
    .map(Number);
  const other = neighbour.address().port;
  const open = async (namespace, routed = []) =>
    new Set(await openPorts({ pid: shell.pid, namespace, routed, published: [] }));

  // A single call can miss the listeners while other programs close their connections.
  await expect.poll(() => open("pod")).toEqual(new Set([outer]));
  await expect.poll(() => open("pod", [local, other])).toEqual(new Set([outer, other]));
  await expect.poll(() => open("host", [local, other])).toEqual(new Set([outer]));
});
