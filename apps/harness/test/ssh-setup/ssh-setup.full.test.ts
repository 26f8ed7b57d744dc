// The tests share three servers, and run in order.
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestNetwork, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { SystemdHost } from "../operations/systemd-host.js";
import type { RunResult } from "../run.js";
import { Laptop, NODE_MIRROR } from "./laptop.js";
import { canRentServers, rentServer } from "./rented-server.js";

const canRun = canRentServers && !process.config.variables["node_shared"];
if (!canRun)
  console.warn("skipped: needs scripts/unpack-debian-server.sh and a Node without libnode");

const OPTIONS = [NODE_MIRROR, "--set=machine-ttl=30", "--set=network-backend=vxlan"];
const COMPOSE = `name: hello
services:
  web:
    build: .
    image: localhost/hello
    command: [/busybox, httpd, -f, -h, /www]
    ports: ["8080:80"]
    deploy: { replicas: 3 }
  reaper:
    image: localhost/hello
    depends_on: [web]
    command: [/busybox, sleep, "100000"]
    init: true
    deploy: { replicas: 3 }
`;

describe.runIf(canRun)("set-up over SSH", { timeout: 600_000 }, () => {
  const resources: AsyncDisposable[] = [];
  const servers: { host: SystemdHost; ip: string }[] = [];
  let root: string;
  let laptop: Laptop;
  let m1: SystemdHost;
  let m2: SystemdHost;
  let m3: SystemdHost;

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "flotilla-ssh-"));
    const network = await TestNetwork.create();
    resources.push(network);
    laptop = new Laptop(join(root, "laptop"), await network.addHost("laptop"));
    resources.push(laptop);
    for (const name of ["m1", "m2", "m3"]) {
      servers.push(await rentServer(network, root, name, laptop.publicKey));
      resources.push(servers.at(-1).host);
    }
    [m1, m2, m3] = servers.map(({ host }) => host);
    await m3.sh(
      `printf 'Package: catatonit\\nPin: version *\\nPin-Priority: -1\\n' >/etc/apt/preferences`,
    );
  }, 300_000);

  afterAll(async () => {
    for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]();
    rmSync(root, { recursive: true, force: true });
  }, 300_000);

  const init = (...args: string[]) =>
    laptop.flotilla("machine", "init", `deploy@${servers[0].ip}`, ...OPTIONS, ...args);
  const add = () =>
    laptop.flotilla(
      "machine",
      "add",
      ...servers.slice(1).map(({ ip }) => `root@${ip}`),
      ...OPTIONS,
    );
  const json = async (...args: string[]) =>
    JSON.parse((await succeeds(laptop.flotilla(...args, "-o", "json"))).stdout);
  const block = (host: SystemdHost, ...rules: string[]) =>
    host.sh(
      'nft "table inet provider { chain input { type filter hook input priority -5; $1; }; }"',
      rules.map((rule) => `${rule} drop`).join("; "),
    );
  const unblock = (host: SystemdHost) => host.sh("nft delete table inet provider");
  /** Returns the output and the exit code of a command on a server. */
  const attempt = (host: SystemdHost, command: string) =>
    host.sh(`${command} 2>&1 && echo "exit 0" || echo "exit $?"`);

  async function succeeds(running: Promise<RunResult>): Promise<RunResult> {
    const result = await running;
    expect(result.code, result.stdout + result.stderr).toBe(0);
    return result;
  }

  async function fails(running: Promise<RunResult>, message: RegExp): Promise<void> {
    const { code, stderr } = await running;
    expect(stderr).toMatch(message);
    expect(code).toBe(1);
  }

  it("explains a wrong key, a closed SSH port and a sudo that asks for a password", async () => {
    laptop.useKey("wrong");
    await fails(init(), /cannot log in to deploy@.* none of your SSH keys\n.*hint: .*ssh-add/s);
    laptop.useKey("right");
    const closed = laptop.flotilla("machine", "init", `${servers[0].ip}:2222`, ...OPTIONS);
    await fails(closed, /cannot connect to .*:2222\n.*Connection refused\n.*port is open/);
    await m1.sh("sed -i s/NOPASSWD/PASSWD/ /etc/sudoers");
    await fails(init(), /cannot become root .*password is required.*"deploy ALL=.ALL. NOPASSWD/s);
    await m1.sh("sed -i s/PASSWD/NOPASSWD/ /etc/sudoers");
  });

  it("shows the plan, and changes nothing in a dry run", async () => {
    const { stdout } = await succeeds(init("--dry-run"));
    expect(stdout).toMatch(
      /^Plan for .*\n {2}install the packages crun iproute2 nftables .*\n {2}install Flotilla .* with Node 24 .*\n {2}create a cluster\n$/,
    );
    await m1.sh('test ! -e /usr/sbin/nft; test -z "$(ls -A /usr/local/lib)"');
  });

  it("creates a cluster, although the connection is lost twice", async () => {
    // apt waits in this hook with its lock, so the second attempt meets the first one's apt.
    const hook = "touch /run/apt-began; while [ -e /run/apt-busy ]; do sleep 0.1; done";
    await m1.sh(
      `touch /run/apt-busy; echo 'DPkg::Pre-Invoke { "${hook}"; };' >/etc/apt/apt.conf.d/wait`,
    );
    const first = init();
    await waitFor("apt-get", () => existsSync(join(m1.runDirectory, "apt-began")));
    laptop.disconnect();
    await fails(first, /cannot install the packages .*connection was lost\n.*repeat the command/);
    await m1.sh("rm /run/apt-busy");

    const second = init();
    const enrolled = `/proc/${m1.pid}/root/var/lib/flotilla/setup.json`;
    await waitFor("flotillad init", () => existsSync(enrolled), { timeoutMs: 200_000 });
    laptop.disconnect();
    await fails(second, /cannot create the cluster .*connection was lost/);

    const { stdout } = await succeeds(init());
    expect(stdout).toContain(`m1 (${servers[0].ip}) is a manager.\nThe context m1 is in use.\n`);
    const issued = await json("context", "issued");
    await succeeds(init());
    expect(await json("context", "issued")).toEqual(issued);
    expect(await json("context", "ls")).toHaveLength(1);
  });

  it("names closed ports in both directions, and adds the machines once they are open", async () => {
    const [ip1, ip2] = servers.map(({ ip }) => ip);
    await m2.sh("apt-get update -qq; apt-get install -qqy --no-install-recommends nftables");
    await block(m1, `ip saddr ${ip2} tcp dport 2379`);
    await block(m2, "tcp dport 2380", "udp dport 8473");
    const { code, stderr } = await add();
    expect(stderr.match(/\w+ cannot reach .*/g), stderr).toEqual([
      `m1 cannot reach TCP port 2380 of m2 (${ip2})`,
      `m2 cannot reach TCP port 2379 of m1 (${ip1})`,
      `m1 cannot reach UDP port 8473 of m2 (${ip2})`,
    ]);
    expect(code).toBe(1);
    await Promise.all([unblock(m1), unblock(m2)]);

    const added = await succeeds(add());
    expect(added.stderr).toMatch(
      /warning: cannot install catatonit: E: .* no installation candidate/,
    );
    expect(added.stderr).not.toContain("trial container");
    await waitFor("three voters", async () => {
      const members = await json("machine", "ls");
      return members.filter(({ store, state }) => store === "voter" && state === "up").length === 3;
    });
    const [{ endpoint }] = await json("context", "ls");
    expect(endpoint.split(",").sort()).toEqual(servers.map(({ ip }) => `https://${ip}:49153`));
  });

  it("deploys a Compose application, with an init only where there is one", async () => {
    const project = join(laptop.home, "hello");
    mkdirSync(project);
    copyFileSync("/bin/busybox", join(project, "busybox"));
    const dockerfile = "FROM scratch\nCOPY busybox /\nCOPY index.html /www/\n";
    const files = { "compose.yaml": COMPOSE, Dockerfile: dockerfile, "index.html": "hello" };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
    const compose = ["compose", "-f", join(project, "compose.yaml")];
    await succeeds(laptop.flotilla(...compose, "up"));
    for (const { ip } of servers) {
      const get = () => laptop.exec("busybox", "wget", "-qO-", `http://${ip}:8080/`);
      await waitFor(`web on ${ip}`, async () => (await get()).stdout === "hello");
    }
    const reapers = (await json(...compose, "ps")).filter(({ service }) => service === "reaper");
    const used = (await json("machine", "ls")).filter(({ id }) =>
      reapers.some(({ machine }) => machine === id),
    );
    expect(used.map(({ name }) => name)).toEqual(["m1", "m2"]);
  });

  it("checks a running machine's containers, ports and tunnel", async () => {
    const good = await attempt(m2, "flotillad check");
    expect(good).toMatch(
      /^ok +crun \S+ ran a container with a network\n(ok +the ports .*\n){2}exit 0/m,
    );
    await block(m3, "udp dport 8473");
    const bad = await attempt(m3, "flotillad check");
    await unblock(m3);
    expect(bad).toMatch(/^warning +catatonit .*\n +hint: run apt-get install catatonit$/m);
    expect(bad).toMatch(/^error +m1 does not answer through the tunnel on UDP port 8473.*exit 1/ms);
  });

  it("uninstalls, keeps the data, and can be installed again from an archive", async () => {
    const data = "/var/lib/flotilla";
    const archive = join(m3.runDirectory, "flotilla.tar.gz");
    await m3.sh(`tar -I "gzip -1" -cf /run/flotilla.tar.gz -C /usr local/bin local/lib
      mkdir -p ${data}/volumes/db ${data}/volumes/.pool; mount -t tmpfs tmpfs ${data}/volumes/.pool`);
    expect(await attempt(m3, "flotillad uninstall --delete-data")).toMatch(
      /would destroy the volume db, .*store.*--force\nexit 1/s,
    );
    const traces = () =>
      m3.sh(`{ ip -o link; nft list tables; ip netns; ls /run /etc/systemd/system/* /usr/local/*;
        grep -E " /(var|run)/" /proc/mounts; ps -eo args; } | grep -E 'flotilla|busybox' | grep -vE 'grep|[.](gz|lock)$' || :`);
    expect(await traces()).toMatch(/flotilla0.*inet flotilla.*\.pool.*httpd/s);
    await m3.sh("flotillad uninstall");
    await waitFor("the last process to exit", async () => expect(await traces()).toBe("") ?? true);
    await m3.sh(`test -d ${data}/volumes/db`);

    await succeeds(
      laptop.flotilla("machine", "add", `root@${servers[2].ip}`, "--archive", archive),
    );
    expect((await json("machine", "ls")).map(({ name }) => name)).toEqual(["m1", "m2", "m3"]);
    await m3.sh(`flotillad uninstall --delete-data --force; test ! -e ${data}`);
  });

  it("connects through SSH if the API's port is closed to the laptop", async () => {
    await succeeds(laptop.flotilla("context", "rm", "m1"));
    for (const host of [m1, m2]) await block(host, "ip saddr 10.77.0.1 tcp dport 49153");
    expect((await succeeds(init())).stdout).toContain("It connects through SSH");
    expect(await json("machine", "ls")).toHaveLength(3);
  });
});
