import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";

const SERVICE = "[Service]\nExecStart=/bin/sleep 100000\n";
const UNITS = {
  "web.service": SERVICE,
  "fenced.service": `${SERVICE}[X-Flotilla]\nWhenCutOff=stop\n`,
};

it.runIf(canRunNetworkCluster)(
  "moves only unfenced units off a partitioned machine whose lease lasts, and lets it return",
  async () => {
    const flags = ["--machine-ttl=600", "--log-level=debug", "--network=false"];
    const cluster = untilFinished(await startNetworkCluster({ machines: 3, workers: 2, flags }));
    const [manager, witness, victim] = cluster.machines;
    const { api } = manager;
    const statesOf = async (unit: string) =>
      (await api.states()).filter(({ name, active }) => name === unit && active === "active");

    // The next daemon inherits the long TTL, as if an overload had caused it.
    await victim.restartDaemon("SIGUSR2", "--machine-ttl=3", "--machine-ttl-max=600");
    await manager.printed(/"hasAnswered":true.*watching a machine/);
    for (const { name } of [manager, witness]) await cluster.ok("machine", "cordon", name);
    for (const [name, content] of Object.entries(UNITS)) {
      await api.put(name, { content, desired: "launched" });
      expect(await cluster.machineOf(name)).toBe(victim);
    }
    await cluster.ok("machine", "uncordon", witness.name);
    const [{ mainPid }] = await statesOf("fenced.service");

    await victim.host.disconnect();
    await waitFor("the failover", async () => (await cluster.machineOf("web.service")) === witness);
    expect(await api.machines()).toHaveLength(2);
    expect(await statesOf("fenced.service")).toMatchObject([{ machine: victim.id }]);

    await victim.host.reconnect();
    await victim.printed(/marked this machine as down; registered again/);
    const sleepers = async () =>
      (await victim.exec("pgrep", "-xf", "/bin/sleep 100000")).stdout.trim();
    await waitFor("the old copy to stop", async () => (await sleepers()) === `${mainPid}`);
    await waitFor("one state", async () => (await statesOf("web.service")).length === 1);
    expect(await statesOf("fenced.service")).toMatchObject([{ machine: victim.id, mainPid }]);
    expect(await api.machines()).toHaveLength(3);
  },
);
