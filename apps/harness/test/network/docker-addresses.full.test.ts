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

const BRIDGE = "com.docker.network.bridge";
const idle = { image: BUSYBOX, stop_signal: "KILL", command: "sleep 600" };

/** A web server that answers 403 to clients outside a range. */
const allowing = (range, port = 80) => ({
  ...idle,
  command: [
    "sh",
    "-c",
    `printf 'A:${range}\\nD:*\\n' >/etc/httpd.conf; exec httpd -f -h /etc -p 0.0.0.0:${port}`,
  ],
});
const open = { ...idle, command: "httpd -f -h /etc" };

describe.skipIf(!canRunNetworkCluster)("applications that rely on Docker's networks", () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;

  const CURL = ["curl", "--noproxy", "*", "-sm", "10", "-o", "/dev/null", "-w", "%{http_code}"];
  const statusOf = async (target, ...options) =>
    (await cluster.onClient(...CURL, ...options, `${target}/motd`)).stdout;
  const answers = (status, target, ...options) =>
    waitFor(
      `${status} from ${target}`,
      async () => (await statusOf(target, ...options)) === status,
    );

  async function deploy(name, model) {
    const project = shellProject(cluster, name, model);
    const { code, stderr } = await project.run("flotilla compose up -d");
    expect(code, stderr).toBe(0);

    const exec = async (service, command) =>
      (await project.run(`flotilla compose exec -T ${service} ${command} 2>&1`)).stdout;
    const get = (service, target) => exec(service, `wget -Y off -qO- ${target}/motd`);
    const reaches = (service, target) =>
      waitFor(
        `${service} to reach ${target}`,
        async () => (await get(service, target)) === "kept\n",
      );
    return { project, warnings: stderr, exec, get, reaches };
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    [n1] = cluster.machines;
    await runOn(n1.host, "ip", "address", "add", "2001:db8::1/64", "dev", "eth0", "nodad");
    await cluster.onClient("ip", "address", "add", "2001:db8::9/64", "dev", "eth0", "nodad");
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("accept a proxy from 172.16.0.0/12, or on the host from the proxy's subnet", async () => {
    const { reaches } = await deploy("trust", {
      services: {
        app: allowing("172.16.0.0/12"),
        hub: { ...allowing("192.168.90.0/24", 8123), network_mode: "host" },
        proxy: { ...idle, networks: { default: {}, front: { gw_priority: 1 } } },
      },
      networks: { front: { ipam: { config: [{ subnet: "192.168.90.0/24" }] } } },
    });
    await reaches("proxy", "app");
    await reaches("proxy", `${n1.ip}:8123`);
  });

  it("get no IPv6 client with a private address, in any project on a network with enable_ipv6", async () => {
    const definitions = [
      [8090, { name: "edge", enable_ipv6: true }],
      [8091, { name: "edge", external: true }],
    ];
    for (const [port, network] of definitions) {
      const { warnings } = await deploy(`mail${port}`, {
        services: { web: { ...allowing("172.16.0.0/12"), ports: [`${port}:80`] } },
        networks: { default: network },
      });
      await answers("403", `${n1.ip}:${port}`);
      expect(await statusOf(`[2001:db8::1]:${port}`)).toBe("000");
      expect(warnings).toContain("stay closed over IPv6");
    }
  });

  it("get a restriction that is added later, and keep it while the network's project is down", async () => {
    const on = (network, port) => ({
      services: { web: { ...open, ports: [`${port}:80`] } },
      networks: { default: { name: "admin", ...network } },
    });
    async function expectOnlyLocal(port) {
      const fromMachine = () => n1.exec(...CURL, `127.0.0.1:${port}/motd`);
      await waitFor(`port ${port}`, async () => (await fromMachine()).stdout === "200");
      expect(await statusOf(`${n1.ip}:${port}`)).toBe("000");
    }

    const { project: owner } = await deploy("owner", on({}, 8093));
    await answers("200", `${n1.ip}:8093`);
    owner.write(on({ driver_opts: { [`${BRIDGE}.host_binding_ipv4`]: "127.0.0.1" } }, 8093));
    await owner.ok("flotilla compose up -d");
    await expectOnlyLocal(8093);

    await owner.ok("flotilla compose down");
    const { project: guest, warnings } = await deploy("guest", on({ external: true }, 8094));
    expect(warnings).toContain("keeps the restrictions");
    await expectOnlyLocal(8094);

    await cluster.api.projects.remove("owner");
    await guest.ok("flotilla compose up -d --force-recreate");
    await expectOnlyLocal(8094);
  });

  it("answer other subnets on a macvlan, with and without gw_priority", async () => {
    const [router, far] = ["10.77.0.253", "198.51.100.7"];
    await cluster.onClient("ip", "address", "add", `${router}/24`, "dev", "eth0");
    await cluster.onClient("ip", "address", "add", `${far}/32`, "dev", "lo");
    const onLan = (lan) => ({ ...open, networks: { default: {}, lan } });
    const ipam = { config: [{ subnet: "10.77.0.0/24", gateway: router }] };
    const { exec } = await deploy("dns", {
      services: {
        plain: onLan({ ipv4_address: "10.77.0.51" }),
        preferring: onLan({ ipv4_address: "10.77.0.52", gw_priority: 10 }),
      },
      networks: { lan: { driver: "macvlan", driver_opts: { parent: "eth0" }, ipam } },
    });

    await answers("200", "10.77.0.51", "--interface", far);
    await answers("200", "10.77.0.52", "--interface", far);
    expect(await exec("preferring", "ip route")).toContain(`default via ${router} dev eth1`);
  });

  it("stay as closed as the options of their bridge say", async () => {
    const options = {
      [`${BRIDGE}.host_binding_ipv4`]: "127.0.0.1",
      [`${BRIDGE}.enable_icc`]: "false",
      [`${BRIDGE}.enable_ip_masquerade`]: "false",
    };
    const { get } = await deploy("iot", {
      services: { web: { ...open, ports: ["8092:80"] }, camera: idle },
      networks: { default: { driver_opts: options } },
    });

    await waitFor(
      "the port",
      async () => (await n1.exec(...CURL, "127.0.0.1:8092/motd")).stdout === "200",
    );
    expect(await statusOf(`${n1.ip}:8092`)).toBe("000");
    expect(await statusOf("[2001:db8::1]:8092")).toBe("000");
    expect(await get("camera", "web")).toContain("Connection refused");
    // No host has this address, so only the machine's firewall can refuse the connection.
    expect(await get("camera", "10.77.0.99")).toContain("Connection refused");
  });
});
