import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { untilFinished } from "../support.js";
import { canRunStandby, IDLE_UNIT, SLOWLY, shippedTo, volumeOn } from "./support.js";

const FLAGS = ["--network=false", "--ingress=false", "--machine-ttl=15"];

it.runIf(canRunStandby)(
  "a unit continues on its standby with all shipped data after its machine loses power",
  { timeout: 600_000 },
  async () => {
    // The volume is on the worker, so the store outlives it.
    const cluster = untilFinished(
      await startNetworkCluster({ machines: 2, workers: 1, flags: FLAGS }),
    );
    const [manager, worker] = cluster.machines;
    const inUnit = (script: string) => untilRunIn(manager.api, "db", script, SLOWLY);
    await cluster.loadBusybox();
    await cluster.api.volumes.create("data", { machine: worker.name });
    await cluster.api.put("db.container", { content: IDLE_UNIT, desired: "launched" });

    // The second write arrives as a change to the first.
    await inUnit("head -c 1000000 /dev/urandom >/data/table; echo 1 >/data/rows");
    await shippedTo(cluster, manager, manager);
    const written = await inUnit("seq 2 >/data/rows; sha256sum /data/*");
    await shippedTo(cluster, manager, manager);

    await worker.powerOff();
    const isPromoted = async () => (await volumeOn(cluster, manager, "data")).primary === manager;
    await waitFor("the failover", isPromoted, SLOWLY);
    expect(await inUnit("sha256sum /data/* || true")).toBe(written);
    expect(await inUnit("echo 3 >/data/more; cat /data/rows /data/more")).toBe("1\n2\n3\n");
    const { findings } = await manager.api.doctor();
    expect(findings.filter(({ code }) => code === "volume-writes-lost")).toMatchObject([
      { severity: "error", where: "data" },
    ]);
  },
);
