import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  runOn,
  startNetworkCluster,
} from "./cluster.js";

const SLOW = { timeoutMs: 120_000, intervalMs: 1_000 };
const server = { image: BUSYBOX, stop_signal: "KILL", restart: "always" };
const WEB = {
  ...server,
  command: "sh -c 'nc -ll -p 7 -e cat & exec httpd -f -h /etc -p $(hostname -i):80'",
  ports: ["8080:80", "7007:7", "0.0.0.0:8081:80"],
  networks: { default: { ipv4_address: "172.20.0.2" } },
};
const subnet = (range: string) => ({ default: { ipam: { config: [{ subnet: range }] } } });

// The cases share one cluster and build on each other.
describe.skipIf(!canRunNetworkCluster)("the addresses of a cluster's only machine", () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let home: ReturnType<typeof shellProject>;

  const get = async (target: string) =>
    (await cluster.onClient("curl", "--noproxy", "*", "-m", "5", `${target}/motd`)).stdout;
  const serves = (target: string) =>
    waitFor(target, async () => (await get(target)) === "kept\n", SLOW);
  const lease = (ip: string) =>
    runOn(
      n1.host,
      "sh",
      "-ec",
      `ip -4 address flush dev eth0; ip address add ${ip}/24 dev eth0; ip route add default via 10.77.0.254`,
    );

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    [n1] = cluster.machines;
    await runOn(n1.host, "ip", "address", "add", "fd77::1/64", "dev", "eth0", "nodad");
    await cluster.onClient("ip", "address", "add", "fd77::9/64", "dev", "eth0", "nodad");
    await cluster.loadBusybox();
    home = shellProject(cluster, "home", {
      services: { web: WEB },
      networks: subnet("172.20.0.0/24"),
    });
    await home.ok("flotilla compose up -d");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("have the published ports over IPv6 too, also while flotillad restarts", async () => {
    await serves("[fd77::1]:8080");
    await serves(`${n1.ip}:8081`);
    expect(await get("[fd77::1]:8081")).toBe("");

    // One connection echoes a line before the restart, and one after it.
    const [done, started] = [join(cluster.root, "restarted"), join(cluster.root, "echoed")];
    const lines = `echo before; until [ -e ${done} ]; do sleep 0.1; done; echo after`;
    const echoing = cluster.onClient(
      "sh",
      "-c",
      `(${lines}) | busybox nc fd77::1 7007 >${started}`,
    );
    await waitFor("the first line", () => readFileSync(started, "utf8") === "before\n");
    await n1.endDaemon("SIGUSR2");
    expect(await get("[fd77::1]:8080")).toBe("kept\n");
    await n1.restartDaemon();
    await home.ok(`flotilla compose ps; touch ${done}`);
    await echoing;
    expect(readFileSync(started, "utf8")).toBe("before\nafter\n");
  });

  it("have them again after the relay was killed", async () => {
    // The machine has its own processes, so this finds no other relay.
    const relays = async () => (await n1.exec("pgrep", "-f", "^flotilla-relay")).stdout;
    const killed = await relays();
    expect(killed).toMatch(/^\d+\n$/);
    await n1.exec("sh", "-c", `kill -KILL ${killed}`);
    await waitFor("another relay", async () => !["", killed].includes(await relays()));
    await serves("[fd77::1]:8080");
    expect(n1.daemon.output()).not.toContain("cannot restart the relay");
  });

  it("are not hidden by a subnet, and an unknown external network is refused", async () => {
    const other = shellProject(cluster, "other", {
      services: { a: server },
      networks: subnet("10.77.0.128/25"),
    });
    const clash = await other.run("flotilla compose up -d");
    expect(clash.stderr).toContain("overlaps the route to 10.77.0.0/24 on n1");
    other.write({
      services: { a: { ...server, networks: ["lan", "home_default"] } },
      networks: { lan: { external: true }, home_default: { external: true } },
    });
    const { stderr } = await other.run("flotilla compose up --dry-run");
    expect(stderr.match(/external network \S+ does not exist/g)).toEqual([
      "external network lan does not exist",
    ]);
  });

  it("are ignored for a limited credential that needs none", async () => {
    const services = { web: { ...server, command: "sleep 600" } };
    const model = { services, networks: subnet("172.22.0.0/24") };
    const ci = shellProject(cluster, "plain", model, {}, { isLimited: true });
    const { code, stderr } = await ci.run("flotilla compose up --dry-run");
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining("only an admin can give a network"),
    ]);
  });

  it.each([
    ["bridge", "172.21.0", {}],
    ["macvlan", "172.23.0", { driver_opts: { parent: "eth0", macvlan_mode: "private" } }],
  ])("of a %s network are a limited credential's only with a grant", async (driver, net, more) => {
    const networks = { default: { ipv4_address: `${net}.2` } };
    const services = { web: { ...server, command: "sleep 600", networks } };
    const pool = { subnet: `${net}.0/24`, gateway: `${net}.254`, ip_range: `${net}.64/26` };
    const ipam = { config: [{ ...pool, aux_addresses: { nas: `${net}.65` } }] };
    const model = { services, networks: { default: { driver, ipam, ...more } } };
    const ci = shellProject(cluster, `ci${driver}`, model, {}, { isLimited: true });
    const { stderr } = await ci.run("flotilla compose up -d");
    const [, create, grant] = /ask an admin to run (.*), and then (.*)/.exec(stderr) ?? [];
    expect((await ci.run(create)).code, stderr).toBe(1);
    await home.ok(create);
    expect((await ci.run("flotilla compose up -d")).stderr).toContain(`an admin can run ${grant}`);
    await home.ok(grant);
    await ci.ok("flotilla compose up -d");
    expect(await ci.ok("flotilla compose exec -T web hostname -i")).toBe(`${net}.2\n`);
  });

  it("are a build's way to published ports, but loopback and containers are closed to it", async () => {
    const httpd = { ...server, command: "httpd -f -h /etc" };
    const books = shellProject(cluster, "books", {
      services: {
        admin: { ...httpd, ports: ["127.0.0.1:8082:80"] },
        ledger: { ...httpd, networks: ["back"] },
      },
      networks: { back: { internal: true } },
    });
    await books.ok("flotilla compose up -d");
    const ledger = (await books.ok("flotilla compose exec -T ledger hostname -i")).trim();
    const closed = ["127.0.0.1:8082", `${ledger}:80`, "172.20.0.2:80"];
    const targets = [...closed, `${n1.ip}:8080`];
    const fetches = (name: string) =>
      `for to in ${targets.join(" ")}; do wget -Y off -qO- $to/motd && echo "${name} read $to"; done; true`;
    for (const to of targets) {
      const curl = () => n1.exec("curl", "--noproxy", "*", "-f", `${to}/motd`);
      await waitFor(to, async () => (await curl()).code === 0, SLOW);
    }
    const Dockerfile = `FROM ${BUSYBOX}\nRUN ${fetches("own")}\nRUN --network=host ${fetches("host")}`;
    const model = { services: { site: { build: "." } } };
    const site = shellProject(cluster, "site", model, { Dockerfile });
    const output = await site.ok("flotilla compose build 2>&1");
    expect(output.match(/\b(own|host) read \d.*/g)).toEqual([
      `own read ${n1.ip}:8080`,
      ...targets.map((to) => `host read ${to}`),
    ]);
    await books.ok("flotilla compose down");
  });

  it("store no output with the logging driver none, but an attached run prints it", async () => {
    const command = "sh -c 'echo diagnosis; touch /printed; exec sleep 600'";
    const services = { quiet: { ...server, command, logging: { driver: "none" } } };
    const ci = shellProject(cluster, "clinic", { services }, {}, { isLimited: true });
    await ci.ok("flotilla compose up -d");
    await ci.ok("flotilla compose exec -T quiet sh -c 'until [ -e /printed ]; do sleep 0.1; done'");
    expect(await ci.ok("flotilla compose logs 2>&1")).toContain("does not support reading");
    expect(await ci.ok("flotilla compose run -T --rm quiet echo diagnosis")).toBe("diagnosis\n");
    await ci.ok("flotilla compose down");
    expect((await n1.exec("grep", "-r", "diagnosis", n1.data, "--include=*.journal")).stdout).toBe(
      "",
    );
  });

  it("may change, at a boot or afterwards, and the containers run anyway", {
    timeout: 400_000,
  }, async () => {
    const apiAnswersAt = async (ip: string) => {
      await waitFor(
        `n1 to have ${ip}`,
        async () => (await cluster.api.machines())[0].ip === ip,
        SLOW,
      );
      const verified = ["--noproxy", "*", "-sS", "--cacert", join(n1.data, "pki/ca.crt")];
      const answer = await cluster.onClient("curl", ...verified, `https://${ip}:49153/health`);
      expect(answer.code, answer.stderr).toBe(0);
    };
    await waitFor("the saved state", () =>
      readFileSync(join(n1.data, "last-state.json"), "utf8").includes("home-web"),
    );
    await n1.powerOff();
    await n1.host.reset();
    await lease("10.77.0.101");
    await n1.boot();
    n1.start();
    await serves("10.77.0.101:8080");
    await apiAnswersAt("10.77.0.101");
    // The context of the user who ran `machine init` here relies on this.
    const statusOnLoopback = async (path: string) => {
      const verified = ["--noproxy", "*", "--cacert", join(n1.data, "pki/ca.crt")];
      const status = ["-s", "-o", "/dev/null", "-w", "%{http_code}"];
      return (await n1.exec("curl", ...verified, ...status, `https://127.0.0.1:49153${path}`))
        .stdout;
    };
    expect(await statusOnLoopback("/health")).toBe("200");
    expect(await statusOnLoopback("/flotilla/v1/machines")).toBe("401");

    // httpd forks for each request, and the child may outlive its answer.
    const pidOf = async () => (await n1.exec("pgrep", "--oldest", "-x", "httpd")).stdout;
    const pid = await pidOf();
    expect(pid).toMatch(/^\d+\n$/);
    await lease(n1.ip);
    await apiAnswersAt(n1.ip);
    expect(await statusOnLoopback("/health")).toBe("000");
    expect([await get(`${n1.ip}:8080`), await pidOf()]).toEqual(["kept\n", pid]);
  });
});
