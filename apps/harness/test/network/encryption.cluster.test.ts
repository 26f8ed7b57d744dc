import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import {
  canRunNetworkCluster,
  hasWireguard,
  type NetworkMachine,
  runOn,
  startNetworkCluster,
} from "./cluster.js";
import { attachmentOf, containerFile, fetchFrom } from "./containers.js";

const FLAGS = ["--network-backend=auto", "--machine-ttl=600"];

/** Gives a machine's next programs a `wg` that fails. */
function removeWireguard(machine: NetworkMachine): void {
  const bin = join(machine.home, "bin");
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, "wg"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  machine.env["PATH"] = `${bin}:${process.env["PATH"]}`;
}

function restoreWireguard(machine: NetworkMachine): void {
  machine.env["PATH"] = process.env["PATH"];
}

it.skipIf(!canRunNetworkCluster || !hasWireguard)(
  "one machine needs no WireGuard, and two never exchange unencrypted traffic",
  async () => {
    const options = { machines: 1, flags: FLAGS, prepare: removeWireguard };
    const cluster = await startNetworkCluster(options);
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const [n1] = cluster.machines;
    const launch = async (name: string, machine: NetworkMachine) => {
      const content = containerFile(machine, "Network=shop");
      await n1.api.put(`${name}.service`, { content, desired: "launched" });
      return (await attachmentOf(n1, name)).address;
    };
    const tunnelsOf = async ({ host }: NetworkMachine) =>
      (await runOn(host, "ip", "-brief", "link")).stdout.match(/flotilla-(wg|vx)/g);
    await cluster.loadBusybox();
    const web = await launch("web", n1);

    const n2 = await cluster.addMachine("n2", FLAGS);
    const { token } = await n1.api.membership.createJoinToken({ role: "worker" });
    removeWireguard(n2);
    const refused = await n2.setUp("join", token, "--no-check");
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(/WireGuard is missing on n1, n2\n.*install wireguard-tools/);
    expect(await n1.api.membership.members()).toHaveLength(1);

    for (const machine of [n1, n2]) restoreWireguard(machine);
    await n1.restartDaemon();
    await n2.join(token);
    const db = await launch("db", n2);
    await waitFor("an answer", async () => (await fetchFrom(n1, web, db)) === "db");
    for (const machine of [n1, n2]) expect(await tunnelsOf(machine)).toEqual(["flotilla-wg"]);

    removeWireguard(n2);
    await n2.restartDaemon();
    await waitFor("the finding", async () => {
      const { findings } = await n1.api.doctor();
      return findings.some(({ code, where }) => code === "network-failed" && where === "n2");
    });
    expect(await n1.api.network()).toMatchObject({ encrypted: true });
    expect(await tunnelsOf(n2)).toBeNull();

    // The other fix that the finding names.
    await n1.restartDaemon("SIGUSR2", "--network-backend=vxlan");
    await waitFor("an answer", async () => (await fetchFrom(n1, web, db)) === "db");
    expect(await tunnelsOf(n2)).toEqual(["flotilla-vx"]);
  },
);
