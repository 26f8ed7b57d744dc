import { readFileSync } from "node:fs";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import { DEBIAN_ETCD, EtcdCluster, FlotillaCluster, waitFor } from "../../src/index.js";
import { has, temporaryDirectory, untilFinished } from "../support.js";
import { killAndWait, restartAndCheck } from "./machine-failure.js";
import { activeOn, FLAGS, startFenced } from "./support.js";

describe("machine failure", () => {
  it.skipIf(!canMount)("moves its mount to another machine", async () => {
    const directory = temporaryDirectory();
    const cluster = untilFinished(await FlotillaCluster.start({ directory, flags: FLAGS }));
    const where = join(directory, "mounted");
    const unit = unitNameOfPath(where, "mount");
    const content = "[Mount]\nWhat=tmpfs\nType=tmpfs\nOptions=size=1M\n";
    const { api } = cluster.other();
    await api.put(unit, { content, desired: "launched" });
    await waitFor("the mount", () => activeOn(cluster.other(), unit));
    await killAndWait(cluster, unit);
    // All test machines share one host, so the first machine's mount still exists.
    const mounted = () => readFileSync("/proc/self/mounts", "utf8").includes(where);
    expect(mounted()).toBe(true);
    await cluster.other().api.destroy(unit);
    await waitFor("its end", async () => !mounted());
  });

  it.skipIf(!has(DEBIAN_ETCD))("moves its unit on an existing etcd", async () => {
    const etcd = untilFinished(
      await EtcdCluster.start({
        directory: temporaryDirectory(),
        members: 1,
        command: [DEBIAN_ETCD],
      }),
    );
    const store = `etcd://${etcd.endpoints.map((url) => url.slice("http://".length)).join(",")}`;
    const { cluster, service } = await startFenced({ store }, { endpoints: etcd.endpoints });
    const moved = await killAndWait(cluster);
    await restartAndCheck(moved, service);
  });
});
