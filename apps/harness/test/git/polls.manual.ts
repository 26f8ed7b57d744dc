// Measures the CPU time of an unchanged poll: that of flotillad and of all processes that it starts.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { it } from "vitest";
import { startNetworkCluster } from "../network/cluster.js";
import { Forge, settled } from "./servers.js";
import { expectFollow, trustOnMachine } from "./site.js";

const PROJECTS = 6;
const INTERVAL_MS = 5_000;
const ROUNDS = 4;

/** Returns the CPU time that a process and its children use during the rounds, in milliseconds. */
async function cpuMs(pid: number): Promise<number> {
  const read = () => {
    const ticks = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ").slice(11, 15);
    return 10 * ticks.reduce((sum, one) => sum + Number(one), 0);
  };
  const before = read();
  await sleep(ROUNDS * INTERVAL_MS);
  return read() - before;
}

it("prints the cost of a poll", { timeout: 600_000 }, async () => {
  await using cluster = await startNetworkCluster({ machines: 1 });
  await using forge = await Forge.start(cluster.root, cluster.client);
  const [machine] = cluster.machines;
  const repository = forge.repository("polled");
  const id = repository.push({});

  await trustOnMachine(cluster, forge);

  const https = { url: repository.httpsUrl, token: forge.token };
  const kinds = {
    SSH: { url: repository.sshUrl },
    "HTTPS, with a private CA": { ...https, ca: forge.ca },
    "HTTPS, with the system's CAs": { ...https, ca: null },
  };
  const idleMs = await cpuMs(machine.daemonPid);
  for (const [kind, settings] of Object.entries(kinds)) {
    for (let i = 0; i < PROJECTS; i++) {
      const follow = await cluster.api.git.follow(`p${i}`, {
        ...settings,
        intervalMs: INTERVAL_MS,
      });
      if (follow.deployKey) forge.authorize(follow.deployKey);
    }
    for (let i = 0; i < PROJECTS; i++) {
      await cluster.api.git.check(`p${i}`);
      expectFollow(await settled(cluster.api, `p${i}`, id), { obstacle: { reason: "no-project" } });
    }
    const pollMs = ((await cpuMs(machine.daemonPid)) - idleMs) / (PROJECTS * ROUNDS);
    console.log(`${kind}: ${pollMs.toFixed(0)} ms of CPU time for each poll`);
  }
});
