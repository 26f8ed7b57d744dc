// Two servers with Debian's firewalld, each in its own namespaces. The tests share them, and run in order.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE, TestNetwork } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { run } from "../run.js";
import { Laptop, NODE_MIRROR } from "./laptop.js";
import { canRentServers, rentServer } from "./rented-server.js";

const canRun = canRentServers && !process.config.variables["node_shared"];
if (!canRun) {
  console.warn("skipped: needs scripts/unpack-debian-server.sh and a Node without libnode");
}

const OPTIONS = [NODE_MIRROR, "--set=machine-ttl=30", "--set=network-backend=vxlan"];
const WEB_PORTS = [80, 443];
const CLUSTER_PORTS = [2379, 2380, 49153];
const PORTS = [...WEB_PORTS, ...CLUSTER_PORTS];

/** Prints each port that a packet reaches. firewalld answers with ICMP, and the kernel with a reset. */
const PROBE = `const [host, ...ports] = process.argv.slice(1);
for (const port of ports) {
  const socket = require("node:net").connect({ host, port, timeout: 10_000 });
  socket.on("connect", () => { console.log(port); socket.destroy(); });
  socket.on("error", ({ code }) => { if (code === "ECONNREFUSED") console.log(port); });
  socket.on("timeout", () => socket.destroy());
}`;

describe.runIf(canRun)("set-up with firewalld", { timeout: 600_000 * PATIENCE }, () => {
  const resources: AsyncDisposable[] = [];
  let root: string;
  let laptop: Laptop;
  let fromLaptop: readonly string[];
  let m1: Awaited<ReturnType<typeof rentServer>>;
  let m2: typeof m1;

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "flotilla-firewalld-"));
    const network = await TestNetwork.create();
    resources.push(network);
    const laptopHost = await network.addHost("laptop");
    fromLaptop = laptopHost.enter;
    laptop = new Laptop(join(root, "laptop"), laptopHost);
    resources.push(laptop);
    m1 = await rentServer(network, root, "m1", laptop.publicKey);
    resources.push(m1.host);
    m2 = await rentServer(network, root, "m2", laptop.publicKey);
    resources.push(m2.host);
    // The kernel would leave out some of the ICMP answers to a probe.
    const install = `apt-get update -qq; apt-get install -qqy --no-install-recommends firewalld
      systemctl stop firewalld; sysctl -w net.ipv4.icmp_ratelimit=0`;
    await Promise.all([m1.host.sh(install), m2.host.sh(install)]);
  }, 300_000 * PATIENCE);

  afterAll(async () => {
    for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]();
    rmSync(root, { recursive: true, force: true });
  }, 300_000);

  async function machine(...args: string[]) {
    const result = await laptop.flotilla("machine", ...args);
    expect(result.code, result.stdout + result.stderr).toBe(0);
    return result;
  }
  const init = (...args: string[]) => machine("init", `deploy@${m1.ip}`, ...OPTIONS, ...args);
  const add = (...args: string[]) => machine("add", `root@${m2.ip}`, ...OPTIONS, ...args);

  /** Returns the ports of a server that are open to the network namespace of `enter`. */
  async function openPorts([enter, ...inside]: readonly string[], { ip }: typeof m1) {
    const probe = [process.execPath, "--eval", PROBE, ip, ...PORTS.map(String)];
    const { stdout } = await run(enter, [...inside, ...probe]);
    return PORTS.filter((port) => stdout.split("\n").includes(String(port)));
  }

  async function expectOpenCluster(): Promise<void> {
    // m2 has m1 in a zone of its own, which gets no web port from the set-up.
    expect(await openPorts(m1.host.networkPrefix, m2)).toEqual([80, ...CLUSTER_PORTS]);
    expect(await openPorts(m2.host.networkPrefix, m1)).toEqual(PORTS);
    expect(await openPorts(fromLaptop, m1)).toEqual(WEB_PORTS);
    expect(await openPorts(fromLaptop, m2)).toEqual(WEB_PORTS);
  }

  it("ignores a firewalld that does not run", async () => {
    const { stdout, stderr } = await init("--dry-run", "--open-ports");
    expect(stdout + stderr).not.toContain("firewall");
    expect(await m1.host.sh("systemctl is-active firewalld || :")).toBe("inactive\n");
  });

  it("lists the commands, and opens nothing without the option", async () => {
    await m1.host.sh("systemctl start firewalld");
    const { stderr } = await init("--dry-run");
    expect(stderr).toMatch(
      /firewalld blocks ports.*--open-ports.*\n.*\n +firewall-cmd --zone=public/,
    );
    expect(await openPorts(fromLaptop, m1)).toEqual([]);
  });

  it("opens the web ports, and neither drops nor saves another program's running rule", async () => {
    await m1.host.sh(
      "firewall-cmd --add-port=7000/tcp; firewall-cmd --permanent --add-port=7001/tcp",
    );
    const { stdout, stderr } = await init("--open-ports");
    expect(stdout).toContain("\n  run firewall-cmd --permanent --zone=public --add-rich-rule=");
    expect(stderr).not.toContain("firewall");
    expect(await openPorts(fromLaptop, m1)).toEqual(WEB_PORTS);
    expect(await openPorts(m2.host.networkPrefix, m1)).toEqual(WEB_PORTS);
    const lists = "firewall-cmd --list-ports; firewall-cmd --permanent --list-ports";
    expect(await m1.host.sh(lists)).toBe("7000/tcp\n7001/tcp\n");
  });

  it("opens the cluster's ports only between its machines, in the zones that apply", async () => {
    await m2.host.sh(
      `firewall-offline-cmd --zone=dmz --add-interface=eth0
      firewall-offline-cmd --zone=dmz --add-service=http
      firewall-offline-cmd --new-ipset=peers --type=hash:net
      firewall-offline-cmd --ipset=peers --add-entry="$1"
      firewall-offline-cmd --zone=work --add-source=ipset:peers
      firewall-offline-cmd --zone=work --add-port=79-80/tcp
      systemctl start firewalld`,
      m1.ip,
    );
    expect(await openPorts(m1.host.networkPrefix, m2)).toEqual([80]);
    expect(await openPorts(fromLaptop, m2)).toEqual([80]);

    const { stdout } = await add("--open-ports");
    expect(stdout).not.toContain('port="80"');
    await expectOpenCluster();
    // This covers the tunnel's UDP port.
    await m2.host.sh("flotillad check");
  });

  it("keeps the ports as they are through a reload, and finds nothing more to open", async () => {
    for (const { host } of [m1, m2]) await host.sh("firewall-cmd --reload");
    await expectOpenCluster();
    expect((await add("--open-ports", "--dry-run")).stdout).not.toContain("firewall-cmd");
  });

  it("deletes only its own rules for a removed machine", async () => {
    const theirs = `rule family="ipv4" source address="${m2.ip}" port port="2379" protocol="tcp" accept`;
    await m1.host.sh(
      'firewall-cmd --add-rich-rule="$1"; firewall-cmd --permanent --add-rich-rule="$1"',
      theirs,
    );
    await machine("remove", "--force", "m2");
    for (const step of ["true", "firewall-cmd --reload"]) {
      for (const { host } of [m1, m2]) await host.sh(step);
      expect(await openPorts(m2.host.networkPrefix, m1), step).toEqual([...WEB_PORTS, 2379]);
      expect(await openPorts(m1.host.networkPrefix, m2), step).toEqual([80]);
      expect(await openPorts(fromLaptop, m2), step).toEqual([80]);
    }
  });

  it("names the rules that an uninstall leaves", async () => {
    const uninstall = "flotillad uninstall --delete-data --force";
    expect(await m1.host.sh(uninstall)).toContain("Kept the ports that were opened in firewalld");
    expect(await m2.host.sh(uninstall)).not.toContain("firewalld");
  });
});
