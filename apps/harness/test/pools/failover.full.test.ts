import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { childOf } from "../../src/cluster/boot.js";
import { Machine } from "../membership/machines.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { localPool, PLAIN, readyMachines, serversIn } from "./support.js";

const FLAGS = [...PLAIN, "machine-ttl=15", "dns-forward=127.0.0.1:5300"].map((each) => `--${each}`);

it.runIf(canRunNetworkCluster)(
  "a pool creates no duplicate server and leaks none when its leader is killed",
  async () => {
    // All three managers run on one host, as a local pool requires.
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags: FLAGS }));
    const [host] = cluster.machines;
    const managers: Machine[] = [host];
    for (const name of ["n2", "n3"]) {
      const flags = [...FLAGS, `--name=${name}`];
      managers.push(new Machine(cluster.root, name, { prefix: host.enter, flags }));
      const { token } = await host.api.membership.createJoinToken({ role: "manager" });
      await managers.at(-1)!.join(token);
    }
    await host.sees("voter up", "voter up", "voter up");
    const directory = join(cluster.root, "pool");
    const options = [...localPool(directory, ...PLAIN), "--join-timeout=2min"];
    await cluster.ok("pool", "create", "web", ...options);

    /** Scales the pool, and kills the leader as soon as a machine enters this state. */
    async function scaleAndKill(count: number, state: string): Promise<string[]> {
      const leader = await waitFor("a leader", async () => {
        const { engine } = await host.api.cluster();
        return managers.find(({ id }) => id === engine);
      });
      const { api } = managers.find((each) => each !== leader)!;
      for await (const event of api.events()) {
        if (event.type === "ready") await api.pools.scale("web", { min: count, max: count });
        if (event.type === "pool" && event.state === state) break;
      }
      process.kill(childOf(leader.daemon!.pid)!, "SIGKILL");
      await leader.daemon!.exited;
      const names = await readyMachines(api, "web", count);
      await waitFor(
        "a new leader",
        async () => ((await api.cluster()).engine ?? leader.id) !== leader.id,
      );
      const servers = serversIn(directory);
      expect(servers.map(({ name }) => name).sort()).toEqual(names.toSorted());
      leader.start();
      await leader.printed(/node is up/);
      await leader.sees(...Array(3).fill("voter up"), ...Array(count).fill("worker up"));
      return names;
    }

    const [first] = await scaleAndKill(1, "creating");
    const [{ path }] = serversIn(directory);
    expect(await scaleAndKill(2, "joining")).toContain(first);
    // The server has outlived the process that started it, and its daemon never restarted.
    expect(readFileSync(join(path, "console.log"), "utf8").match(/node is up/g)).toHaveLength(1);
    await scaleAndKill(1, "draining");
    await scaleAndKill(0, "deleting");
    const members = await host.api.membership.members();
    expect(members.filter(({ role }) => role === "worker").map(({ state }) => state)).toEqual([
      "removed",
      "removed",
    ]);
  },
  1_500_000,
);
