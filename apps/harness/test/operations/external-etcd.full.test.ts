import { describe, expect, it, onTestFinished } from "vitest";
import { DEBIAN_ETCD, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { ETCDCTL, has, LONG_LEASES } from "../support.js";
import { portsOf, SLEEP, startEtcd, startMachine, web } from "./external-etcd.js";
import { activeState, doctorClears, doctorNames } from "./support.js";

describe.skipIf(!has(DEBIAN_ETCD) || !has(ETCDCTL))("on Debian's etcd", () => {
  it("places units within lower limits, compacts, and reports NOSPACE", async () => {
    const limits = [
      "--max-txn-ops=16",
      "--max-request-bytes=4096",
      "--quota-backend-bytes=2000000",
    ];
    const { etcd, kv } = await startEtcd(limits);
    const machine = await startMachine(etcd, LONG_LEASES, "--store-keep-revisions=100");
    const { api } = machine;
    const id = await machine.machineId();
    // With such long names, a full transaction of placements exceeds the request limit.
    const names = Array.from({ length: 40 }, (_, i) => `many@${"x".repeat(150)}${i}.service`);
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

  it("publishes all states again within a lower request limit, after a lost lease", async () => {
    const { etcd, kv } = await startEtcd(["--max-request-bytes=4096"]);
    const { api } = await startMachine(etcd);
    const states = () => kv.range("/flotilla/states/", { prefix: true });
    const untilStates = (count: number) =>
      waitFor(`${count} states`, async () => (await states()).count === count);
    const units = 30;
    for (let i = 1; i <= units; i++) {
      await api.put(`many@${i}.service`, { content: SLEEP, desired: "loaded" });
      await untilStates(i);
    }

    const [{ lease }] = (await states()).kvs;
    await kv.leaseRevoke(lease);

    await untilStates(units);
    expect((await states()).kvs.map((state) => state.lease)).not.toContain(lease);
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
    await waitFor(
      "a new leader",
      async () => {
        const now = (await kv.status(follower!)).leader;
        return now !== 0n && now !== statuses[0]!.leader;
      },
      { intervalMs: 50 },
    );
    skip(performance.now() - began > 3_000, "the election took longer than an ordinary one");
    expect((await doctorNames(api, "store-member-down")).what).toContain(leader.clientUrl);
    expect(await api.status("single.service")).toMatchObject([{ active: "active", mainPid }]);
  });
});
