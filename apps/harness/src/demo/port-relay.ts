import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import type { TestHost } from "@flotilla/test-support";

/** Runs on the isolated network. It takes turns among the targets, and skips those that do not answer. */
const RELAY = `
const { connect } = require("node:net");
const targets = process.argv.slice(1).map((target) => target.split(":"));
let turn = 0;
function relay(client, attempts) {
  if (attempts === 0) return client.destroy();
  const [host, port] = targets[turn++ % targets.length];
  const server = connect({ host, port, timeout: 500 });
  const retry = () => { server.destroy(); relay(client, attempts - 1); };
  server.once("timeout", retry).once("error", retry).once("connect", () => {
    server.setTimeout(0).off("error", retry).on("error", () => client.destroy());
    client.on("close", () => server.destroy()).pipe(server).pipe(client);
  });
}
process.on("message", (_, client) => client && relay(client.on("error", () => {}), targets.length));
process.on("disconnect", () => process.exit());
`;

/**
 * Serves a loopback port from `targets` on an isolated network, without a link or a route on this
 * host: each accepted socket is handed to a process in that network. Returns a function that stops it.
 */
export async function relayPort(
  port: number,
  host: TestHost,
  targets: readonly string[],
): Promise<() => void> {
  const [command = "", ...enter] = host.enter;
  const child = spawn(command, [...enter, process.execPath, "-e", RELAY, ...targets], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    child.send("connection", socket, (error) => error && socket.destroy());
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return () => {
    server.close();
    child.kill();
  };
}
