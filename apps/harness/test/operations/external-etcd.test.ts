import { Resolver } from "node:dns/promises";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@flotilla/kv/client";
import { describe, expect, it, onTestFinished } from "vitest";
import { DEBIAN_ETCD, EtcdCluster, FlotillaCluster, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { ETCDCTL, has, LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { activeState, doctorClears, doctorNames, storeOf } from "./support.js";

const SLEEP = "[Service]\nExecStart=/bin/sleep 1000\n";
const web = (port: number) =>
  ({ content: `${SLEEP}[X-Flotilla]\nService=web\nPort=${port}\n`, desired: "launched" }) as const;

async function startEtcd(flags: string[] = [], members = 1) {
  const options = { directory: temporaryDirectory(), members, flags };
  const etcd = untilFinished(await EtcdCluster.start({ ...options, command: [DEBIAN_ETCD] }));
  return { etcd, kv: untilFinished(connect({ endpoints: etcd.endpoints, timeoutMs: 60_000 })) };
}

async function startMachine(etcd: EtcdCluster, ...flags: string[]) {
  const options = { directory: temporaryDirectory(), members: 1, store: storeOf(etcd), flags };
  return untilFinished(await FlotillaCluster.start(options)).members[0]!;
}

const portsOf = async ({ api }) => (await api.service("web")).endpoints.map(({ port }) => port);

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

  it("places units within lower limits, compacts, and reports NOSPACE", async () => {
    const limits = [
      "--max-txn-ops=16",
      "--max-request-bytes=2500",
      "--quota-backend-bytes=2000000",
    ];
    const { etcd, kv } = await startEtcd(limits);
    const machine = await startMachine(etcd, LONG_LEASES, "--store-keep-revisions=100");
    const { api } = machine;
    const id = await machine.machineId();
    const names = Array.from({ length: 40 }, (_, i) => `many@${i}.service`);
    await api.setAvailability(id, { availability: "cordoned" });
    await Promise.all(names.map((name) => api.put(name, { content: SLEEP, desired: "loaded" })));
    await api.setAvailability(id, { availability: "active" });
    await waitFor(
      "all units to be loaded",
      async () => (await api.states()).length === names.length,
    );

    await Promise.all(Array.from({ length: 200 }, () => kv.put("other", "")));
    await api.setAvailability(id, { availability: "cordoned" });
    await waitFor("the compaction", () =>
      kv.range("other", { revision: 1 }).then(
        () => false,
        ({ code }) => code === "compacted",
      ),
    );

    await api.put("web.service", web(8001));
    const fill = (_, i) => kv.put(`fill/${i}`, "x".repeat(2_000)).catch(() => undefined);
    await waitFor("the alarm", async () => {
      await Promise.all(Array.from({ length: 200 }, fill));
      return (await kv.maintenance.alarms()).length > 0;
    });
    expect((await doctorNames(api, "store-no-space")).severity).toBe("error");
    // A deletion is still allowed. It uncordons the machine.
    await kv.delete(`/flotilla/overrides/${id}`);
    expect((await doctorNames(api, "placement-stalled")).what).toContain("database space exceeded");

    await kv.compact((await kv.delete("fill/", { prefix: true })).revision, { physical: true });
    await kv.maintenance.defragment(etcd.endpoints[0]!);
    for (const alarm of await kv.maintenance.alarms()) await kv.maintenance.disarm(alarm);
    await activeState(api, "web.service");
    await doctorClears(api, "store-no-space", "placement-stalled", "store-write-refused");
  });

  it("reports discovery writes that etcd refuses", async () => {
    const { etcd } = await startEtcd(["--bcrypt-cost=4"]);
    const etcdctl = async (command: string) => {
      const result = await run(ETCDCTL, [`--endpoints=${etcd.endpoints}`, ...command.split(" ")]);
      expect(result, result.stderr).toMatchObject({ code: 0 });
    };
    await etcdctl("user add root:root");
    await etcdctl("user add app:secret");
    await etcdctl("role add app");
    await etcdctl("role grant-permission app --prefix readwrite /flotilla");
    await etcdctl("user grant-role app app");
    await etcdctl("auth enable");
    const login = ["--store-username=app", "--store-password=secret"];
    const { api } = await startMachine(etcd, LONG_LEASES, ...login);
    await api.put("web.service", web(8001));
    await activeState(api, "web.service");
    expect((await doctorNames(api, "discovery-refused", "n1")).what).toContain("permission denied");

    await etcdctl("--user=root:root role grant-permission app --prefix readwrite /skydns/");
    expect(await waitFor("the service", () => portsOf({ api }))).toEqual([8001]);
    await doctorClears(api, "discovery-refused");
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

  it("keeps a unit with WhenCutOff=stop running through an election", async ({ skip }) => {
    const { etcd, kv } = await startEtcd([], 3);
    const { api } = await startMachine(etcd);
    const content = `${SLEEP}[X-Flotilla]\nWhenCutOff=stop\n`;
    await api.put("single.service", { content, desired: "launched" });
    const { mainPid } = await activeState(api, "single.service");
    const statuses = await Promise.all(etcd.endpoints.map((each) => kv.status(each)));
    const leader = etcd.members[statuses.findIndex(({ memberId, leader }) => memberId === leader)]!;
    const [follower] = etcd.endpoints.filter((each) => each !== leader.clientUrl);

    // A leader that hangs is the slower case: calls to it time out instead of failing.
    const began = performance.now();
    leader.process.pause();
    onTestFinished(() => leader.process.kill().then(() => undefined));
    await waitFor("a new leader", async () => {
      const now = (await kv.status(follower!)).leader;
      return now !== 0n && now !== statuses[0]!.leader;
    });
    skip(performance.now() - began > 3_000, "the election took longer than an ordinary one");
    expect((await doctorNames(api, "store-member-down")).what).toContain(leader.clientUrl);
    expect(await api.status("single.service")).toMatchObject([{ active: "active", mainPid }]);
  });
});
