import { existsSync, readFileSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { commandRunner } from "../src/host/commands.js";
import { HostNetwork, HostWatch, removeNetwork } from "../src/index.js";
import { ask, canRun, has, type Machine, type Place, Site } from "./site.js";

const SETTINGS = "/proc/sys/net/ipv4";
const FILES = "192.168.50.2";
const SILENT = { wait: 0.3 };
const PATIENT = { wait: 10 };
const OLD_TABLE = readFileSync(new URL("table-0a7e35ad.nft", import.meta.url), "utf8");

describe.skipIf(!canRun)("a server between a neighbour and a private network", () => {
  let site: Site;
  let server: Machine;
  let files: Machine;
  let web: Place;

  const sh = (script, machine = server) => machine.run(["sh", "-ec", script]);
  const repair = () => site.apply({ repair: true });
  const settings = () => sh(`grep . ${SETTINGS}/conf/*/forwarding`);

  async function expectRouted(place: Place = site.client, to = FILES) {
    expect(await ask(place, `${to}:80`, PATIENT)).toMatch(/^(?:files|neighbour) /);
  }

  async function expectClosed() {
    expect(await ask(site.client, `${FILES}:80`, SILENT)).toBe("silence");
  }

  async function expectContainerConnected() {
    expect(await ask(site.client, `${server.host.ip}:8080`, PATIENT)).toMatch(/^web /);
    expect(await ask(files, "192.168.50.1:8080", PATIENT)).toMatch(/^web /);
    expect(await ask(web, `${FILES}:80`, PATIENT)).toBe("files 192.168.50.1");
  }

  async function startContainer() {
    await site.apply();
    const ports = [{ host: 8080, container: 80, count: 1, protocol: "tcp" }];
    web = await site.add("web", { address: "10.210.0.2", networks: ["shop"], ports });
    await site.apply();
  }

  function restartDaemon() {
    server.network = new HostNetwork({ id: "test", run: server.run });
    return site.apply();
  }

  /** Connects the server's link `name` to the file server's `eth1`. */
  async function cable(name) {
    const [, , pid] = server.host.enter;
    const commands = `ip link add name eth1 type veth peer name ${name} netns ${pid}
      ip address add ${FILES}/24 dev eth1; ip link set eth1 up
      ip route replace default via 192.168.50.1`;
    await files.host.disconnect();
    await sh("ip address flush dev eth0", files);
    await commandRunner(files.host.enter)(["sh", "-ec", commands]);
    await sh(`ip address add 192.168.50.1/24 dev ${name}; ip link set ${name} up`);
  }

  beforeEach(async () => {
    site = await Site.create(1);
    [server] = site.machines;
    files = await site.addNeighbour("files");
    await cable("eth1");
    await sh(`ip route add 192.168.50.0/24 via ${server.host.ip}`, site.client);
    await site.serve(files, "files", 80, 81);
    await site.serve(site.client, "neighbour", 80);
  });
  afterEach(() => site?.[Symbol.asyncDispose]());

  it("forwards only its containers' traffic, also after a restart and on a new link", async () => {
    await startContainer();
    await expectClosed();
    expect(await ask(files, `${site.client.host.ip}:80`, SILENT)).toBe("silence");
    await expectContainerConnected();

    await sh("nft flush ruleset");
    await restartDaemon();
    await expectClosed();

    await sh("ip link delete eth1");
    await cable("eth2");
    await expectClosed();
    await expectContainerConnected();
  });

  it("gives containers the forwarding that they have under Docker", async () => {
    await startContainer();
    expect(await commandRunner(web.enter)(["cat", `${SETTINGS}/ip_forward`])).toBe("1\n");
  });

  it("stays a router if it was one, also after the network's removal", async () => {
    await sh(`echo 1 >${SETTINGS}/ip_forward`);
    const before = await settings();
    await startContainer();
    await restartDaemon();
    await expectRouted();
    await expectContainerConnected();

    await removeNetwork("test", server.run);
    expect(await settings()).toBe(before);
  });

  it("follows a program that turns forwarding on and off later", async () => {
    await startContainer();
    // A repair changes settings too, so more can follow. They must end before the machines do.
    const repairs: Promise<void>[] = [];
    await using _repaired = {
      [Symbol.asyncDispose]: async () => void (await Promise.all(repairs)),
    };
    using watch = new HostWatch(server.enter);
    let repairing: Promise<void> | undefined;
    watch.onForwardingChange(() => {
      repairing = repair();
      repairs.push(repairing);
    });
    watch.takeChange();
    await waitFor("the watch to listen", () => watch.takeChange());
    async function write(file, value) {
      repairing = undefined;
      await sh(`echo ${value} >${SETTINGS}/${file}`);
      await waitFor("the repair", () => repairing?.then(() => true));
    }

    await write("ip_forward", 1);
    await expectRouted();

    await write("ip_forward", 0);
    await expectClosed();
    await expectContainerConnected();

    await write("conf/eth1/forwarding", 1);
    await expectRouted(files, site.client.host.ip);
    await expectClosed();
  });

  it("keeps routing for the links that did so, and restores the others at its removal", async () => {
    await sh(`echo 1 >${SETTINGS}/conf/eth1/forwarding`);
    const before = await settings();
    await startContainer();
    await restartDaemon();
    await expectRouted(files, site.client.host.ip);
    await expectClosed();

    await removeNetwork("test", server.run);
    expect(await settings()).toBe(before);
  });

  it("leaves the decision to the kernel while no daemon runs", async () => {
    await site.apply();
    await server.network.stopForwarding();
    expect(await settings()).not.toMatch(/:[^0]/);
    await sh(`echo 1 >${SETTINGS}/ip_forward`);
    await expectRouted();
  });

  it.for(["iptables-nft", "iptables-legacy"])(
    "forwards what a VPN's rule in %s accepts, as under Docker",
    async (iptables, { skip }) => {
      skip(!has(iptables), "needs the package iptables");
      await startContainer();
      await sh(`${iptables} -A FORWARD -i eth0 -p udp -j ACCEPT
        ${iptables} -A FORWARD ! -s 10.77.0.0/24 -i eth+ -m comment --comment "my VPN" -j ACCEPT`);
      await repair();
      await expectRouted(files, site.client.host.ip);
      await expectClosed();
    },
  );

  it("keeps routing IPv6", async () => {
    await sh(`echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
      ip address add fd00:1::1/64 dev eth0 nodad; ip address add fd00:2::1/64 dev eth1 nodad`);
    const join = (link, net) =>
      `ip address add fd00:${net}::2/64 dev ${link} nodad; ip route add default via fd00:${net}::1`;
    await sh(join("eth0", 1), site.client);
    await sh(join("eth1", 2), files);
    await startContainer();

    const connect = `IO::Socket::IP->new(PeerAddr => "[fd00:2::2]:80", Timeout => 20); print $@`;
    expect(await site.client.run(["perl", "-MIO::Socket::IP", "-e", connect])).toMatch(/refused/);
    await expectClosed();
  });

  it.skipIf(!existsSync("/proc/sys/net/bridge"))(
    "keeps bridging for its guests, but does not route between its bridges",
    async () => {
      await startContainer();
      await sh(`echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
        for n in 0 1; do
          ip link add name br$n up type bridge; ip link set eth$n master br$n; ip address flush dev eth$n
        done
        ip address add ${server.host.ip}/24 dev br0; ip address add 192.168.50.1/24 dev br1`);
      await expectClosed();
      await expectContainerConnected();

      await sh("ip link set eth1 master br0");
      await sh("ip address add 10.77.0.99/24 dev eth1", files);
      await expectRouted(site.client, "10.77.0.99");
    },
  );

  describe("with ip_forward on and a table without a transit chain", () => {
    beforeEach(async () => {
      await startContainer();
      await server.run(["nft", "-f", "-"], `delete table inet flotilla\n${OLD_TABLE}`);
      // The files of the computer that runs the test must not count.
      await sh(`echo 1 >${SETTINGS}/ip_forward
        cp -a /etc/alternatives /etc/protocols /run/ 2>/dev/null || :
        for d in /etc /usr/lib/sysctl.d; do [ ! -d $d ] || mount -t tmpfs tmpfs $d; done
        cp -a /run/alternatives /run/protocols /etc/ 2>/dev/null || :
        mkdir /etc/sysctl.d /etc/network
        printf '#net.ipv4.ip_forward=1\\nnet.ipv4.ip_forward = 0\\n' >/etc/sysctl.conf`);
    });

    it("is closed by the update", async () => {
      expect(await ask(site.client, `${server.host.ip}:9`)).toBe("refused");
      await restartDaemon();
      await expectClosed();
      await expectContainerConnected();
      expect(await sh(`cat ${SETTINGS}/conf/all/accept_redirects`)).toBe("0\n");
    });

    it.each([
      "echo 'net.ipv4.ip_forward = 1' >/run/vpn.conf; ln -s /run/vpn.conf /etc/sysctl.d/",
      `echo 'post-up echo 1 > ${SETTINGS}/ip_forward' >/etc/network/interfaces`,
      "ip link add name virbr0 up type bridge",
      "nft 'table ip vpn { chain out { type nat hook postrouting priority 0; oif eth0 masquerade; }; }'",
      "nft 'table ip vpn { chain pass { type filter hook forward priority 0; tcp dport 25 drop; }; }'",
    ])("stays one after %s", async (sign) => {
      await sh(sign);
      await restartDaemon();
      await expectRouted();
    });

    it("stays one if other hosts use it", async () => {
      await expectRouted();
      await restartDaemon();
      await expectRouted();
    });
  });
});
