import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { busyboxContext } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  runOn,
  startNetworkCluster,
} from "./cluster.js";

const DNSMASQ = "/usr/sbin/dnsmasq";
if (!existsSync(DNSMASQ)) console.warn("skipped: needs dnsmasq-base");

const SLOW = { timeoutMs: 180_000, intervalMs: 1_000 };
const container = { image: BUSYBOX, stop_signal: "KILL", restart: "always" };
const onWorker = { "x-flotilla": { metadata: { role: "worker" } } };

/** The server binds its address, and answers only its subnet. */
const home = (answer: string) => ({
  services: {
    dns: {
      ...container,
      ...onWorker,
      command: `dnsmasq -d -R -h --local-service --bind-interfaces --address=/nas.test/${answer}`,
      networks: { default: { ipv4_address: "172.20.0.2" } },
    },
    app: {
      ...container,
      command: "sleep 3600",
      dns: "172.20.0.2",
      "x-flotilla": { machine: "n1" },
    },
  },
  networks: { default: { ipam: { config: [{ subnet: "172.20.0.0/24" }] } } },
});

// The cases share one cluster and build on each other.
describe.skipIf(!canRunNetworkCluster || !existsSync(DNSMASQ))("fixed addresses", () => {
  let cluster: NetworkCluster;
  let project: ReturnType<typeof shellProject>;

  /** Waits until the name server of `dns:`, and the server itself, give an answer. */
  const answers = (expected: string) =>
    waitFor(
      `nas.test to be ${expected}`,
      async () => {
        const lookups = "nslookup -type=a nas.test; nslookup -type=a nas.test 172.20.0.2";
        const { stdout } = await project.run(`flotilla compose exec -T app sh -c '${lookups}'`);
        return stdout.split(`Address: ${expected}\n`).length === 3;
      },
      SLOW,
    );

  beforeAll(async () => {
    const flags = (name: string) => [
      ...["--machine-ttl=15", "--ingress=false"],
      ...(name === "n1" ? [] : ["--metadata=role=worker"]),
    ];
    cluster = await startNetworkCluster({ workers: 2, flags });
    const context = busyboxContext(cluster.root);
    const libraries = String(execFileSync("ldd", [DNSMASQ])).match(/\/\S+/g)!;
    for (const file of [DNSMASQ, ...libraries]) {
      cpSync(file, join(context, "root", file), { dereference: true });
    }
    appendFileSync(
      join(context, "Dockerfile"),
      "\nCOPY root /\nRUN echo nobody:x:9:9::/:/bin/sh >/etc/passwd\n",
    );
    await cluster.ok("image", "build", "-t", BUSYBOX, context);
    project = shellProject(cluster, "home", home("192.0.2.1"));
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("keep a DNS server answering through an update, a reboot and a failover", {
    timeout: 900_000,
  }, async () => {
    await project.ok("flotilla compose up -d --wait-timeout 90");
    await answers("192.0.2.1");
    const own = () => project.ok("flotilla compose exec -T app hostname -i");
    expect(await own()).toBe("172.20.0.254\n");

    project.write({ name: "home", ...home("192.0.2.2") });
    await project.ok("flotilla compose up -d --wait-timeout 90");
    await answers("192.0.2.2");

    await cluster.powerOff();
    await cluster.powerOn();
    await answers("192.0.2.2");
    expect(await own()).toBe("172.20.0.254\n");

    const before = await cluster.machineOf("home-dns@1.service");
    await before.powerOff();
    await answers("192.0.2.2");
    expect(await cluster.machineOf("home-dns@1.service")).not.toBe(before);
    await before.powerOn();
    await before.printed(/node is up/);
  });

  it("are refused for a second replica", async () => {
    const { code, stderr } = await project.run("flotilla compose up -d --scale dns=2");
    expect([code, stderr]).toEqual([1, expect.stringContaining("several replicas")]);
    expect(await cluster.api.units()).not.toContainEqual(
      expect.objectContaining({ name: "home-dns@2.service" }),
    );
  });

  it("of a macvlan network follow their container to each machine that has the parent", {
    timeout: 600_000,
  }, async () => {
    const [n1, n2, n3] = cluster.machines;
    // A second card on the same switch.
    const addCard = async ({ host }: typeof n1, port: string) => {
      const pid = host.enter[2];
      const script = `ip link add ${port} type veth peer name lan0 netns ${pid}; ip link set ${port} master br0 up`;
      execFileSync("nsenter", [...cluster.network.enter.slice(1), "sh", "-ec", script]);
      await runOn(host, "ip", "link", "set", "lan0", "up");
    };
    await addCard(n2, "second2");
    const hub = shellProject(cluster, "hub", {
      services: {
        web: {
          ...container,
          command: "httpd -f -h /etc",
          networks: { lan: { ipv4_address: "10.77.0.50" } },
        },
      },
      networks: { lan: { external: true } },
    });
    await hub.ok(
      "flotilla docker network create -d macvlan -o parent=lan0 --subnet 10.77.0.0/24 --gateway 10.77.0.254 lan",
    );
    const hasParent = async ({ id }: typeof n1) =>
      (await cluster.api.machines())
        .find((one) => one.id === id)
        ?.capabilities?.includes("parent.lan0");
    await waitFor("n2 to report its card", () => hasParent(n2), SLOW);
    await hub.ok("flotilla compose up -d --wait-timeout 90");
    const isServed = async () =>
      (await cluster.onClient("curl", "--noproxy", "*", "-m", "2", "10.77.0.50/motd")).stdout ===
      "kept\n";
    await waitFor("the container to answer on the LAN", isServed);
    expect(await cluster.machineOf("hub-web@1.service")).toBe(n2);

    await addCard(n3, "second3");
    await runOn(n2.host, "ip", "link", "delete", "lan0");
    await waitFor("the container to answer again", isServed, SLOW);
    expect(await cluster.machineOf("hub-web@1.service")).toBe(n3);
    expect(await hasParent(n1)).toBe(false);
  });
});
