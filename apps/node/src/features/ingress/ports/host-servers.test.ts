import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@flotilla/test-support";
import { expect, it, onTestFinished, vi } from "vitest";
import { HostServers } from "./host-servers.js";

/** A host on which nginx.service is enabled, and listens. */
async function hostWithNginx() {
  const [port] = await freePorts(1);
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());

  const state = { isEnabled: true, activeMs: 0 };
  const clock = { ms: 0 };
  const services = { findListener: vi.fn(async () => "nginx.service"), stateOf: async () => state };
  const directory = mkdtempSync(join(tmpdir(), "flotilla-host-servers-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "owners.json");
  const startDaemon = () => {
    const servers = new HostServers({ services, file, now: () => clock.ms });
    return () => servers.findProblem([`127.0.0.1:${port}`]);
  };
  const stopListening = () => once(server.close(), "close");
  return { address: `127.0.0.1:${port}`, state, clock, services, file, startDaemon, stopListening };
}

it("leaves the port to an enabled server that is stopped, also after a reboot", async () => {
  const host = await hostWithNginx();
  const problem = host.startDaemon();
  const whileListening = await problem();
  expect(whileListening.hint).toContain("systemctl disable --now nginx.service");

  await host.stopListening();
  expect(await problem()).toEqual(whileListening);
  expect(await host.startDaemon()()).toEqual(whileListening);
});

it.each([
  ["is disabled", { isEnabled: false }],
  ["has moved to another port", { activeMs: 31_000 }],
])("forgets a server that %s", async (_, change) => {
  const host = await hostWithNginx();
  const problem = host.startDaemon();
  await problem();
  await host.stopListening();

  Object.assign(host.state, change);
  expect(await problem()).toBeUndefined();

  Object.assign(host.state, { isEnabled: true, activeMs: 0 });
  expect(await host.startDaemon()()).toBeUndefined();
});

it("does not take a server that is not enabled for a service", async () => {
  const host = await hostWithNginx();
  host.state.isEnabled = false;
  expect(await host.startDaemon()()).toBeUndefined();
});

it("does not give up the port while systemd does not answer", async () => {
  const host = await hostWithNginx();
  const problem = host.startDaemon();
  await problem();
  await host.stopListening();

  host.services.stateOf = () => Promise.reject(new Error("timed out"));
  await expect(problem()).rejects.toThrow("timed out");
});

it("looks for the server of a busy port once a minute", async () => {
  const host = await hostWithNginx();
  host.services.findListener.mockResolvedValueOnce(undefined);
  const problem = host.startDaemon();
  expect(await problem()).toBeUndefined();

  host.clock.ms += 59_000;
  expect(await problem()).toBeUndefined();
  host.clock.ms += 1_000;
  expect((await problem()).hint).toContain("nginx.service");
});

it("finds the server again if its file is damaged", async () => {
  const host = await hostWithNginx();
  writeFileSync(host.file, '{"127.0');
  expect((await host.startDaemon()()).hint).toContain("nginx.service");
});

it.each([true, false])(
  "remembers any other program across a reboot (systemd: %s)",
  async (hasSystemd) => {
    const host = await hostWithNginx();
    host.state.isEnabled = false;
    const services = hasSystemd ? host.services : undefined;
    const boot = () => new HostServers({ services, file: host.file, now: () => 0 });
    await boot().rememberPrograms([host.address]);
    await host.stopListening();
    expect((await boot().findProblem([host.address])).message).toContain("another program");

    await boot().forgetPrograms();
    expect(await boot().findProblem([host.address])).toBeUndefined();
  },
);
