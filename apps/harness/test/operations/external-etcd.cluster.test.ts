import { Resolver } from "node:dns/promises";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { DEBIAN_ETCD, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { ETCDCTL, has, LONG_LEASES, temporaryDirectory } from "../support.js";
import { portsOf, SLEEP, startEtcd, startMachine, web } from "./external-etcd.js";
import { activeState, doctorClears, doctorNames } from "./support.js";

describe.skipIf(!has(DEBIAN_ETCD) || !has(ETCDCTL))("on Debian's etcd", () => {
  it("keeps the services of two clusters apart, reports a shared domain, and splits a rollout", async () => {
    const { etcd, kv } = await startEtcd(["--max-txn-ops=16"]);
    const production = await startMachine(etcd, LONG_LEASES, "--key-prefix=/production/");
    const staging = await startMachine(etcd, LONG_LEASES, "--key-prefix=/staging/");
    await production.api.put("web.service", web(8001));
    await staging.api.put("web.service", web(8002));
    await Promise.all([production, staging].map((each) => waitFor("web", () => portsOf(each))));
    expect([await portsOf(production), await portsOf(staging)]).toEqual([[8001], [8002]]);
    for (const [machine, port] of [
      [production, 8001],
      [staging, 8002],
    ] as const) {
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${machine.ports.dns}`]);
      const records = await waitFor("DNS", () => resolver.resolveSrv("web.flotilla.internal"));
      expect(records.map((record) => record.port)).toEqual([port]);
      await doctorClears(machine.api, "discovery-shared");
    }
    // The first cluster stays where CoreDNS looks.
    expect((await kv.range("/skydns/local/flotilla/web/", { prefix: true })).kvs).toHaveLength(1);

    // This is how a machine of the first release registers, whatever its key prefix.
    await kv.put(`/skydns/local/flotilla/machines/old/${"a".repeat(32)}`, '{"host":"127.0.0.9"}');
    await doctorNames(production.api, "discovery-shared");

    // A rollout that changes more units at once than fit into one transaction.
    const { api } = staging;
    const inactive = { content: SLEEP, desired: "inactive" } as const;
    await Promise.all(Array.from({ length: 20 }, (_, i) => api.put(`many@${i}.service`, inactive)));
    await api.putRollout("many@.service", {
      content: `${SLEEP}Nice=1\n`,
      atOnce: 20,
      healthyMs: 0,
    });
    await waitFor("the rollout", async () => (await api.rollout("many@.service")).phase === "done");
  });

  it("notices a restore after which the revision has caught up", async () => {
    const { etcd, kv } = await startEtcd();
    const machine = await startMachine(etcd, "--machine-ttl=120");
    const { api } = machine;
    const [{ name, directory, peerUrl, process }] = etcd.members;
    const backup = join(temporaryDirectory(), "backup.db");
    await api.put("kept.service", { content: SLEEP, desired: "launched" });
    const before = await activeState(api, "kept.service");
    await kv.maintenance.saveSnapshot(etcd.endpoints[0]!, backup);
    await api.restart("kept.service");
    const { mainPid } = (await api.status("kept.service"))[0]!;
    expect(mainPid).not.toBe(before.mainPid);
    await api.put("later.service", { content: SLEEP, desired: "launched" });
    await activeState(api, "later.service");

    machine.process.pause();
    await process.stop();
    rmSync(directory, { recursive: true });
    const restore = await run(ETCDCTL, [
      ...["snapshot", "restore", backup, `--data-dir=${directory}`, `--name=${name}`],
      `--initial-cluster=${name}=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      "--initial-cluster-token=harness",
    ]);
    expect(restore, restore.stderr).toMatchObject({ code: 0 });
    await etcd.restart(0);
    await waitFor("a write", () => kv.put("other", ""));
    await Promise.all(Array.from({ length: 200 }, () => kv.put("other", "")));
    machine.process.resume();

    await waitFor("the restored state", async () => {
      expect(await api.units()).toMatchObject([{ name: "kept.service" }]);
      expect(await api.states()).toMatchObject([{ name: "kept.service", mainPid }]);
      const { reports } = await api.reports();
      return reports[0]?.units.length === 1;
    });
  });
});
