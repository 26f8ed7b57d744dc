import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { script, testProject } from "./test-project.js";

// With Docker's timing, each of these waits would take an hour.
it.runIf(canRunNetworkCluster)(
  "moves, failovers and restarts keep the early health checks",
  async () => {
    await using cluster = await startNetworkCluster({ flags: ["--machine-ttl=5"] });
    await cluster.loadBusybox();
    const project = testProject(cluster, "early");
    const write = (interval: string) =>
      project.write(
        {
          db: script("touch /data/row; exec sleep 1000", {
            volumes: ["data:/data"],
            healthcheck: { test: "test -e /data/row", interval },
          }),
          web: script("exec sleep 1000", { healthcheck: { test: "true", interval: "1h" } }),
        },
        { volumes: { data: {} } },
      );
    const healthyOn = (service: string, other?: string) =>
      waitFor(`${service} to be healthy`, async () => {
        const states = await cluster.machines.find(({ isOn }) => isOn).api.states();
        const found = states.find(
          ({ name, machine, health }) =>
            name === `early-${service}@1.service` && health === "healthy" && machine !== other,
        );
        return cluster.machines.find(({ id }) => id === found?.machine);
      });
    write("1s");
    await project.ok("up");
    write("1h");
    await project.ok("up");

    const first = await healthyOn("db");
    const target = cluster.machines.find((one) => one !== first);
    await cluster.ok("volume", "move", "early_data", target.host.name);
    expect(await healthyOn("db", first.id)).toBe(target);

    const lost = await healthyOn("web");
    await lost.powerOff();
    await healthyOn("web", lost.id);
    await lost.powerOn();
    await lost.printed(/node is up/);
    await project.ok("restart", "db");
    await healthyOn("db");
  },
);
