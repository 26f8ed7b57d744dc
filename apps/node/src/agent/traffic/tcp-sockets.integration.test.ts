import { spawn } from "node:child_process";
import { once } from "node:events";
import { canCreateNetworks } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { mayListen } from "./tcp-sockets.js";

/** Takes one step for each line of input, and prints a line after it. */
const STEPS = `
  const [listenAt, connectTo] = process.argv.slice(1);
  const done = () => console.log();
  const server = net.createServer(done);
  const steps = [
    () => server.listen(80, listenAt, done),
    () => net.connect(80, connectTo),
    () => done(server.close()),
    () => server.listen(81, listenAt, done),
  ];
  process.stdin.on("data", () => steps.shift()());
  done();`;

it.skipIf(!canCreateNetworks()).each([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
  ["::", "127.0.0.1"],
])("tells a listener at %s from connections to %s", async (listenAt, connectTo) => {
  const shell = 'ip link set lo up; exec "$@"';
  const program = [process.execPath, "-e", STEPS, listenAt, connectTo];
  const child = spawn("unshare", ["--net", "sh", "-c", shell, "sh", ...program]);
  onTestFinished(() => void child.kill());

  const seen = {};
  for (const state of ["empty", "listener", "both", "connection", "newListener"]) {
    if (state !== "empty") child.stdin.write("\n");
    await once(child.stdout, "data");
    seen[state] = await mayListen(child.pid);
  }

  expect(seen).toEqual({
    empty: false,
    listener: true,
    both: true,
    connection: false,
    newListener: true,
  });
});

it("sees no listener for a process that has exited", async () => {
  const child = spawn("true");
  await once(child, "exit");
  expect(await mayListen(child.pid)).toBe(false);
});
