import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { journalOf } from "../observe.js";
import { untilFinished } from "../support.js";

it.runIf(canRunNetworkCluster)(
  "reconnects a worker that only reads, after its queue has failed over",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(
      await startNetworkCluster({ machines: 2, workers: 1, flags: ["--machine-ttl=10"] }),
    );
    const [, second] = cluster.machines;
    await cluster.loadBusybox();
    const jobs = testProject(cluster, "jobs");
    const queue = script("exec nc -ll -p 7000 -e sh -c 'echo welcome; exec cat'", {
      restart: "always",
    });
    const worker = script("mkfifo /silent; while :; do nc queue 7000 <>/silent; sleep 1; done", {
      "x-flotilla": { machine: "n1" },
    });
    const welcomes = async () =>
      (await journalOf(cluster.api, "jobs-worker@1")).match(/welcome/g)?.length;

    await cluster.ok("machine", "cordon", "n1");
    jobs.write({ queue });
    await jobs.ok("up");
    await cluster.ok("machine", "uncordon", "n1");
    jobs.write({ queue, worker });
    await jobs.ok("up");
    expect(await waitFor("the first connection", welcomes)).toBe(1);

    await second.powerOff();
    await waitFor("a new connection", async () => (await welcomes()) === 2);
  },
);
