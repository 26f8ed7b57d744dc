import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestHost, TestNetwork } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Certificates, makeCertificates } from "../../src/cluster/certificates.js";
import { DEBIAN_ETCD, RealProcess, waitFor } from "../../src/index.js";
import { canRunIngress } from "../ingress/pebble.js";
import {
  canRunNetworkCluster,
  NetworkCluster,
  type NetworkMachine,
  runOn,
} from "../network/cluster.js";
import { attachmentOf, containerFile, enterOf, fetchFrom } from "../network/containers.js";
import { has } from "../support.js";

const canRun = canRunNetworkCluster && canRunIngress && has(DEBIAN_ETCD);

// The cases build on each other. etcd requires a client certificate and a password.
describe.runIf(canRun)("init and join on an external etcd", () => {
  let cluster: NetworkCluster;
  let etcdHost: TestHost;
  let etcd: RealProcess;
  let pki: Certificates;
  let first: NetworkMachine;
  let second: NetworkMachine;
  let worker: NetworkMachine;
  let spare: NetworkMachine;
  let store: string;
  let tls: string[];
  const user = (name = "flotilla", password = "one") => [
    `--store-username=${name}`,
    `--store-password=${password}`,
  ];

  async function etcdctl(line: string): Promise<string> {
    const { cert, key } = pki.client("root");
    const access = [`--cacert=${pki.ca}`, `--cert=${cert}`, `--key=${key}`];
    const target = [`--endpoints=https://${etcdHost.ip}:2379`, "--command-timeout=60s"];
    const result = await runOn(etcdHost, "etcdctl", ...target, ...access, ...line.split(" "));
    expect(result, result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  }
  const tokenFor = async (role: string, manager = first) =>
    (await manager.api.membership.createJoinToken({ role })).token;
  const hasFile = (machine: NetworkMachine, path: string) => existsSync(join(machine.data, path));
  const start = (name: string, content: string, manager = first) =>
    manager.api.put(`${name}.container`, { content, desired: "launched" });
  const throughIngress = (proxy: NetworkMachine) =>
    waitFor(`an answer from ${proxy.name}'s proxy`, async () => {
      const resolve = `shop.example.com:443:${proxy.ip}`;
      const curl = ["curl", "-fsk", "--noproxy", "*", "--max-time", "20", "--resolve", resolve];
      return (await runOn(etcdHost, ...curl, "https://shop.example.com/")).stdout.trim() || false;
    });

  beforeAll(async () => {
    cluster = new NetworkCluster(await TestNetwork.create());
    const add = (name: string) => cluster.addMachine(name, ["--no-check"]);
    [first, second, worker, spare] = [
      await add("n1"),
      await add("n2"),
      await add("n3"),
      await add("n4"),
    ];
    etcdHost = await cluster.network.addHost("etcd");
    pki = await makeCertificates(cluster.root, ["root", "machines"], etcdHost.ip);
    const url = `https://${etcdHost.ip}:2379`;
    const [command, ...args] = [
      ...[...etcdHost.enter, DEBIAN_ETCD, `--data-dir=${cluster.root}/etcd`, "--bcrypt-cost=4"],
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, "--client-cert-auth"],
      ...[
        `--trusted-ca-file=${pki.ca}`,
        `--cert-file=${pki.server.cert}`,
        `--key-file=${pki.server.key}`,
      ],
    ];
    etcd = new RealProcess({ command, args, log: join(cluster.root, "etcd.log") });
    await waitFor("etcd", () => etcd.output().includes("serving client requests"));
    for (const line of [
      ...["user add root:root", "user grant-role root root", "user add nobody:one"],
      ...["user add flotilla:one", "user add own:two", "role add cluster"],
      "role grant-permission cluster --prefix readwrite /flotilla",
      "role grant-permission cluster --prefix readwrite /skydns/",
      ...["user grant-role flotilla cluster", "user grant-role own cluster", "auth enable"],
    ]) {
      await etcdctl(line);
    }
    const { cert, key } = pki.client("machines");
    store = `--store=etcds://${etcdHost.ip}:2379`;
    tls = [`--store-ca-file=${pki.ca}`, `--store-cert-file=${cert}`, `--store-key-file=${key}`];
  });

  afterAll(async () => {
    await etcd?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("refuses an etcd that it cannot use, and options of the embedded store", async () => {
    const quickly = "--store-request-timeout=2";
    const cases: [string[], RegExp][] = [
      [
        [`--store=etcd://${etcdHost.ip}:1`, quickly],
        /cannot use the etcd at etcd:.*hint: check that/s,
      ],
      [[store, tls[0], quickly], /cannot use the etcd.*hint: .*--store-cert-file/s],
      [[store, ...tls, ...user("flotilla", "wrong")], /hint: give the --store-username/],
      [[store, ...tls, ...user("nobody")], /hint: grant the etcd user readwrite on .*\/flotilla /],
      [[store, "--restore=backup"], /--restore cannot be used with an external --store/],
      [[store, "--listen-peer=127.0.0.1:2380"], /--listen-peer cannot be used with an external/],
      [user(), /--store-username does not apply to a cluster on the embedded store/],
    ];
    for (const [flags, message] of cases) {
      expect((await first.setUp("init", ...flags)).stderr).toMatch(message);
    }
    expect(hasFile(first, "setup.json")).toBe(false);
  });

  it("adds a manager and a worker that have only a token", async () => {
    await second.join(await first.init(store, ...tls, ...user()));
    await worker.join(await tokenFor("worker"));
    await first.sees("manager up", "manager up", "worker up");
    expect([first, second, worker].map((each) => hasFile(each, "store"))).toEqual([
      false,
      false,
      false,
    ]);
    expect([second, worker].map((each) => hasFile(each, "pki/ca.key"))).toEqual([true, false]);
    expect((await etcdctl("member list")).trim().split("\n")).toHaveLength(1);
    const again = await spare.setUp("init", store, ...tls, ...user());
    expect(again.stderr).toMatch(/\/flotilla\/ in etcds:.* already holds cluster "\w+"/);
  });

  it("gives a container on the worker its secret, a network and ingress", async () => {
    await cluster.loadBusybox();
    await first.api.secrets.set("secret", "page", "from the secret");
    const db = containerFile(worker, "Network=shop:alias=db", "Secret=page,type=env,target=PAGE")
      .replace("hostname >", () => "echo $$PAGE >")
      .concat("[X-Flotilla]\nIngress=shop.example.com 80\n");
    await start("db", db);
    await start("web", containerFile(second, "Network=shop:alias=web"));
    const [web] = [await attachmentOf(second, "web"), await attachmentOf(second, "db")];
    const service = (await second.api.network()).services.find(({ name }) => name === "db");
    await waitFor("the service on the other machine", async () => {
      expect(await fetchFrom(second, web.address, service.address)).toBe("from the secret");
      return true;
    });
    for (const proxy of [first, worker])
      expect(await throughIngress(proxy)).toBe("from the secret");
    // A worker follows the cluster's DNS records from the first query for one.
    const inDb = enterOf(worker, (await attachmentOf(second, "db")).address);
    const lookUp = [
      "busybox",
      "nslookup",
      "-type=a",
      "n2.machines.flotilla.internal.",
      "127.0.0.11",
    ];
    await waitFor("a cluster name", async () =>
      (await worker.exec(...inDb, ...lookUp)).stdout.includes(second.ip),
    );
    const { stderr } = await worker.flotilla("stop", "db.service");
    expect(stderr).toContain("needs a manager");
  });

  it("promotes and demotes without restarting a container", async () => {
    const pids = await first.pidsOf("db.service", 1);
    await first.ok("machine", "promote", "n3");
    expect(hasFile(worker, "pki/ca.key")).toBe(true);
    await first.ok("machine", "demote", "n3");
    await first.sees("manager up", "manager up", "worker up");
    expect(hasFile(worker, "pki/ca.key")).toBe(false);
    expect(await first.pidsOf("db.service", 1)).toEqual(pids);
  });

  it("survives the loss of the first manager", async () => {
    await first.powerOff();
    await second.sees("manager down", "manager up", "worker up");
    await second.api.secrets.set("secret", "later", "after the loss");
    const later = containerFile(worker, "Network=shop", "Secret=later,type=env,target=PAGE");
    await start(
      "later",
      later.replace("hostname >", () => "echo $$PAGE >"),
      second,
    );
    const { address } = await attachmentOf(second, "later");
    const web = await attachmentOf(second, "web");
    await waitFor(
      "the new container",
      async () => (await fetchFrom(second, web.address, address)) === "after the loss",
    );
    expect(await throughIngress(second)).toBe("from the secret");
    expect((await second.flotilla("machine", "demote", "n2")).stderr).toContain(
      "no other manager is running",
    );
    await second.ok("machine", "remove", "n1");
    await second.sees("manager up", "worker up");
  });

  it("passes a new password on from a manager", async () => {
    await etcdctl("user add renewed:three");
    await etcdctl("user grant-role renewed cluster");
    const repeated = await second.setUp(
      "join",
      await tokenFor("manager", second),
      ...user("renewed", "three"),
      ...tls,
    );
    expect(repeated.stderr).toContain("restart it to apply");
    await second.restartDaemon();
    await etcdctl("user delete flotilla");
    await worker.printed(/access to etcd changed.*node is up/s);
    await second.sees("manager up", "worker up");
    await worker.restartDaemon();
  });

  it("keeps its credentials if told to, and removes a worker that has its own", async () => {
    await second.restartDaemon("SIGUSR2", "--store-share-credentials=false");
    const token = await tokenFor("worker", second);
    const without = await spare.setUp("join", token, "--store-request-timeout=2");
    expect(without.stderr).toContain("cannot use the etcd");
    expect(readFileSync(join(spare.data, "pki/etcd/access.json"), "utf8")).not.toMatch(
      /three|PRIVATE/,
    );
    await spare.join(token, ...tls, ...user("own", "two"));
    await second.sees("manager up", "worker up", "worker up");
    await second.ok("machine", "remove", "n4");
    await spare.printed(/was removed from the cluster/);
  });

  it("stops a removed worker, which deletes the credentials that it received", async () => {
    const received = () => readFileSync(join(worker.data, "pki/etcd/access.json"), "utf8");
    expect(received()).toContain("PRIVATE KEY");
    await second.ok("machine", "remove", "n3");
    await worker.printed(/^flotillad: machine n3 was removed from the cluster/m);
    expect(received()).not.toMatch(/flotilla|renewed|PRIVATE KEY/);
  });
});
