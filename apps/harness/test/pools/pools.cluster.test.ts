import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { FLAGS, localPool, PLAIN, readyMachines, serversIn, UNIT } from "./support.js";

describe.runIf(canRunNetworkCluster)("a local pool", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let directory: string;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: FLAGS });
    directory = join(cluster.root, "pool");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("adds a machine for a waiting unit, and deletes it when it is idle", async () => {
    const { api } = cluster;
    const options = [...localPool(directory, ...PLAIN), "--add-delay=0", "--idle-time=1s"];
    await cluster.ok("pool", "create", "web", "--max=1", "--metadata=disk=ssd", ...options);
    await api.put("a.service", { content: UNIT, desired: "launched" });
    const [name] = await readyMachines(api, "web", 1);
    await cluster.machines[0].pidsOf("a.service", 1);
    const machine = (await api.machines()).find((each) => each.name === name);
    expect(machine?.metadata).toEqual({ pool: "web", disk: "ssd" });
    expect((await api.membership.members()).map(({ role }) => role)).toEqual(["manager", "worker"]);

    await api.put("b.service", { content: UNIT, desired: "launched" });
    const [listed, explained, { findings }] = await Promise.all([
      cluster.ok("pool", "ls", "web"),
      cluster.ok("explain", "b.service"),
      api.doctor(),
    ]);
    expect(listed).toMatch(new RegExp(`${name}\\s+ready.*kept: moving a.service would interrupt`));
    expect(explained).toContain(
      "Pool web: a new machine would fit it, but the pool has its maximum",
    );
    expect(findings.map(({ code }) => code)).toContain("pool-full");

    await api.destroy("b.service");
    await api.destroy("a.service");
    await readyMachines(api, "web", 0);
    expect(serversIn(directory)).toEqual([]);
    const events = await cluster.ok("events", "-n", "500");
    expect(events).toContain(`pool web: ${name} is creating: a.service is waiting, and would fit`);
    expect(events).toContain(`pool web: ${name} is draining: it has been idle for 1 s`);
    expect(events).toContain(`pool web: ${name} is gone: its server was deleted`);
    await api.pools.remove("web");
  });
});
