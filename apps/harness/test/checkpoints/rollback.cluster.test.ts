import { it } from "vitest";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { expectEachKindRolledBack } from "./each-kind.js";
import { expectNoOldCodeOnNewData } from "./migrated-data.js";

it.runIf(canRunNetworkCluster)(
  "a rollback returns each kind of data to its checkpoint, and only a request starts old code on new data",
  { timeout: 600_000 },
  async () => {
    const flags = ["--ingress=false"];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
    await cluster.loadBusybox();
    await expectEachKindRolledBack(cluster, { isLimited: false });
    await expectNoOldCodeOnNewData(cluster);
  },
);
