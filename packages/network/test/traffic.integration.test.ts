import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, readlinkSync } from "node:fs";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { commandRunner } from "../src/host/commands.js";
import { removeForwarding } from "../src/host/other-firewalls.js";
import { HostNetwork, HostWatch, type Run, removeNetwork } from "../src/index.js";
import { DASHBOARD_PORT, DNS_OVERFLOW_PORT, DNS_PORT } from "../src/names.js";
import { parseListing } from "../src/plan/table.js";
import { ask, canRun, has, type Machine, type Place, Site, STORE_PORT } from "./site.js";

const SERVICE = "10.210.240.1";
const SILENT = { wait: 0.3 };
const UDP = { protocol: "udp" } as const;

async function rulesOf({ run }: Machine): Promise<Map<string, string>> {
  return parseListing(await run(["nft", "--stateless", "list", "table", "inet", "flotilla"]));
}

describe.skipIf(!canRun)("containers on two machines", () => {
  let site: Site;
  let n1: Machine;
  let n2: Machine;
  let web: Place;
  let db: Place;
  let other: Place;
  let hidden: Place;

  async function balance(...backends: string[]): Promise<void> {
    site.services = [{ address: SERVICE, backends }];
    await site.apply();
  }

  beforeAll(async () => {
    site = await Site.create(2);
    [n1, n2] = site.machines;
    await site.apply();
    const ports = [
      { host: 8080, container: 80, count: 1, protocol: "tcp" },
      { host: 8080, container: 80, count: 1, protocol: "udp" },
      { host: 9000, container: 80, count: 2, protocol: "tcp" },
      { ip: "127.0.0.1", host: 8081, container: 80, count: 1, protocol: "tcp" },
    ] as const;
    web = await site.add("web", { address: "10.210.0.2", networks: ["front", "back"], ports });
    other = await site.add(
      "other",
      { address: "10.210.0.3", networks: ["other"] },
      { delegate: true, sysctls: ["net.ipv6.route.gc_thresh"] },
    );
    hidden = await site.add(
      "hidden",
      { address: "10.210.0.4", networks: ["back"], internal: true },
      { delegate: true, sysctls: ["net.ipv4.conf.eth0.rp_filter", "kernel.msgmax", "net.'; exit"] },
    );
    db = await site.add("db", { address: "10.210.1.2", networks: ["back"] });
    await site.add("far", { address: "10.210.1.3", networks: ["other"] });
    for (const host of [n1, n2, site.client]) await site.serve(host, "host", 7000, STORE_PORT);
    await site.apply();
  });
  afterAll(() => site?.[Symbol.asyncDispose]());

  it("reach those with which they share a network, from their own address", async () => {
    expect(await ask(web, "10.210.1.2:80")).toBe("db 10.210.0.2");
    expect(await ask(db, "10.210.0.2:80", UDP)).toBe("web 10.210.1.2");
    expect(await ask(hidden, "10.210.0.2:80")).toBe("web 10.210.0.4");
    expect(await ask(other, "10.210.1.3:80")).toBe("far 10.210.0.3");
  });

  it("come from their service's address if they are its only container", async () => {
    const { containers } = site;
    await balance("10.210.1.2");
    site.containers = containers.map((one) =>
      one.address === "10.210.1.2" ? { ...one, knownAs: { back: SERVICE } } : one,
    );
    await site.apply();
    expect(await ask(db, "10.210.0.2:80")).toBe(`web ${SERVICE}`);
    expect(await ask(db, "10.210.0.2:80", UDP)).toBe(`web ${SERVICE}`);
    expect(await ask(web, `${SERVICE}:80`)).toBe("db 10.210.0.2");
    expect(await ask(db, "10.210.0.3:80")).toBe("refused");
    site.containers = containers;
    await site.apply();
    expect(await ask(db, "10.210.0.2:80")).toBe("web 10.210.1.2");
  });

  it("reach each other while a VPN has the default route", async () => {
    const ip = (line: string) => commandRunner(web.enter)(["ip", ...line.split(" ")]);
    expect(await ip("route show scope link")).toContain("10.210.0.0/16 dev eth0");
    await ip("route add blackhole 0.0.0.0/1");
    const answers = [await ask(db, "10.210.0.2:80"), await ask(web, "10.210.1.2:80")];
    await ip("route del blackhole 0.0.0.0/1");
    expect(answers).toEqual(["web 10.210.1.2", "db 10.210.0.2"]);
  });

  it("are refused by all others, on the same machine too", async () => {
    await balance("10.210.1.2");
    for (const target of ["10.210.0.2", "10.210.1.2", SERVICE]) {
      expect(await ask(other, `${target}:80`), target).toBe("refused");
    }
    expect(await ask(other, "10.210.0.2:80", UDP)).toBe("refused");
  });

  it("are refused by the receiver if the sender's machine has an outdated state", async () => {
    const state = site.stateOf(n1);
    const containers = state.containers.map((each) => ({ ...each, networks: ["same"] }));
    await n1.network.apply({ ...state, containers });
    expect(await ask(other, "10.210.0.2:80")).toBe("web 10.210.0.3");
    expect(await ask(other, "10.210.1.2:80")).toBe("refused");
    await site.apply();
  });

  it("cannot send from another container's address", async () => {
    const received = async () =>
      /^Udp: (\d+)/m.exec(await commandRunner(db.enter)(["cat", "/proc/net/snmp"]))![1];
    const inOther = commandRunner(other.enter);
    await inOther(["ip", "address", "add", "10.210.0.2/32", "dev", "lo"]);
    const before = await received();
    expect(await ask(other, "10.210.1.2:80", { ...UDP, ...SILENT, from: "10.210.0.2" })).toBe(
      "silence",
    );
    expect(await received()).toBe(before);
    await inOther(["ip", "address", "del", "10.210.0.2/32", "dev", "lo"]);
  });

  it("are reached by every host, but not by a neighbour that routes to them", async () => {
    expect(await ask(n1, "10.210.0.3:80")).toBe("other 10.210.0.1");
    expect(await ask(n1, "10.210.1.3:80")).toBe("far 10.210.0.1");
    await site.client.run(["ip", "route", "add", "10.210.0.0/16", "via", n1.host.ip]);
    for (const target of ["10.210.0.2:80", `${SERVICE}:80`, "10.210.0.1:7000"]) {
      expect(await ask(site.client, target, SILENT), target).toBe("silence");
    }
  });

  it("give the hosts no UDP path through the tunnel, even if both send at once as Tailscale does", async () => {
    const punch = `use IO::Socket::INET; use IO::Select;
my $s = IO::Socket::INET->new(Proto => "udp", LocalPort => 41641);
my ($to, $heard) = (pack_sockaddr_in(41641, inet_aton shift), "silence");
for (1 .. 10) { $s->send("?", 0, $to); select undef, undef, undef, 0.1; $heard = "heard" if IO::Select->new($s)->can_read(0) }
print $heard`;
    const from = ({ run }: Machine, to: string) => run(["perl", "-e", punch, to]);
    const heard = await Promise.all([from(n1, "10.210.1.1"), from(n2, "10.210.0.1")]);
    expect(heard).toEqual(["silence", "silence"]);
    // The probes of the path still get their answer.
    expect(await ask(n1, "10.210.1.1:9", UDP)).toBe("refused");
  });

  it("reach the outside through NAT, unless they are internal", async () => {
    const outside = `${site.client.host.ip}:7000`;
    expect(await ask(web, outside)).toBe(`host ${n1.host.ip}`);
    expect(await ask(db, outside, UDP)).toBe(`host ${n2.host.ip}`);
    expect(await ask(web, "10.210.0.1:7000")).toBe("host 10.210.0.2");
    for (const target of [outside, "10.210.0.1:7000", `${n1.host.ip}:7000`]) {
      expect(await ask(hidden, target), target).toBe("refused");
    }
  });

  it("reach a published port at their gateway, unless they are internal", async () => {
    const { containers } = site;
    const ports = [{ host: 7050, container: 80, count: 1, protocol: "tcp" }];
    site.containers = containers.map((one) =>
      one.address === "10.210.0.2" ? { ...one, ports } : one,
    );
    await site.apply();
    const answers = [
      await ask(other, "10.210.0.1:7050"),
      await ask(hidden, "10.210.0.1:7050"),
      await ask(hidden, `${n1.host.ip}:7050`),
    ];
    site.containers = containers;
    await site.apply();
    expect(answers).toEqual(["web 10.210.0.3", "refused", "refused"]);
  });

  it("cannot reach the protected ports or the tunnel of any machine", async () => {
    for (const address of [n1.host.ip, n2.host.ip, "10.210.0.1", "10.210.1.1"]) {
      expect(await ask(web, `${address}:${STORE_PORT}`), address).toBe("refused");
      expect(await ask(web, `${address}:8473`, UDP), address).toBe("refused");
    }
    expect(await ask(web, `${n2.host.ip}:7000`)).toBe(`host ${n1.host.ip}`);
    expect(await ask(n1, `${n2.host.ip}:${STORE_PORT}`)).toBe(`host ${n1.host.ip}`);
  });

  it("cannot reach the host's loopback", async () => {
    const run = commandRunner(web.enter);
    await run(["sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet"]);
    await run(["ip", "route", "add", "127.0.0.9", "via", "10.210.0.1", "table", "local"]);
    expect(await ask(web, "127.0.0.9:7000", SILENT)).toBe("silence");
  });

  it("send DNS queries to the gateway's server, and hear nothing while there is none", async () => {
    expect(await ask(hidden, "10.210.0.1:53", { ...UDP, ...SILENT })).toBe("silence");
    await site.serve(n1, "dns", 553);
    expect(await ask(hidden, "10.210.0.1:53", UDP)).toBe("dns 10.210.0.4");
    expect(await ask(hidden, "10.210.0.1:53")).toBe("dns 10.210.0.4");
  });

  it("reach the same server at Docker's address, whichever address they send from", async () => {
    for (const protocol of ["udp", "tcp"] as const) {
      for (const from of ["", "127.0.0.1", "10.210.0.4"]) {
        expect(await ask(hidden, "127.0.0.11:53", { protocol, from })).toBe("dns 10.210.0.4");
      }
    }
    expect(await ask(hidden, "127.0.0.11:80")).toBe("hidden 127.0.0.1");
  });

  it("cannot forge a source address with a raw socket", async () => {
    const listener = `$| = 1; $s = IO::Socket::INET->new(Proto => "udp", LocalPort => 99); print "\\n";
      $s->recv($data, 9); print $s->peerhost`;
    const [file, ...args] = [...web.enter, "perl", "-MIO::Socket::INET", "-e", listener];
    const { stdout } = spawn(file, args);
    await once(stdout, "data");
    // Both sources may talk to web. The first belongs to another container.
    const sender = `socket($s, AF_INET, SOCK_RAW, 255) or die $!; $to = inet_aton("10.210.0.2");
      send($s, pack("C x7 C2 x2 a4 a4 n3 x2 a", 0x45, 64, 17, inet_aton($_), $to, 99, 99, 9, "?"),
        0, pack_sockaddr_in(0, $to)) or die $! for "10.210.1.2", "10.210.0.4"`;
    const received = once(stdout, "data");
    await commandRunner(hidden.enter)(["perl", "-MSocket", "-e", sender]);
    expect(String((await received)[0])).toBe("10.210.0.4");
  });

  it("have a user namespace own their network, unless that hides a sysctl that they set", async () => {
    const owner = `open($n, "<", "/proc/self/ns/net"); print readlink "/proc/self/fd/" . (0 + ioctl $n, 0xb701, 0)`;
    const isHosts = async ({ enter }: Place) =>
      (await commandRunner(enter)(["perl", "-e", owner])) === readlinkSync("/proc/self/ns/user");
    const hidesCore = spawnSync("unshare", ["-Un", "test", "-e", "/proc/sys/net/core/somaxconn"]);
    expect(await isHosts(hidden)).toBe(hidesCore.status !== 0);
    expect([await isHosts(web), await isHosts(other)]).toEqual([true, true]);
  });

  it("send DNS queries above their share to the server's other port", async () => {
    const script = `$| = 1; $s = IO::Socket::INET->new(Proto => "udp", LocalPort => ${DNS_OVERFLOW_PORT});
      print "\\n"; $s->recv($data, 9); print $s->peerhost`;
    const [file, ...args] = [...n1.enter, "perl", "-MIO::Socket::INET", "-e", script];
    const { stdout } = spawn(file, args);
    await once(stdout, "data");
    const overflowed = text(stdout);
    const flood = `$s = IO::Socket::INET->new(Proto => "udp", PeerAddr => "10.210.0.1:53");
      $s->send("?") for 1 .. 20000`;
    expect(await ask(hidden, "10.210.0.1:53", UDP)).toBe("dns 10.210.0.4");
    await commandRunner(other.enter)(["perl", "-MIO::Socket::INET", "-e", flood]);
    expect(await overflowed).toBe("10.210.0.3");
    expect(await ask(hidden, "10.210.0.1:53")).toBe("dns 10.210.0.4");
  });

  it("serve published ports, and see the client's address", async () => {
    const { client } = site;
    const at = (port: number) => `${n1.host.ip}:${port}`;
    for (const port of [8080, 9000, 9001]) {
      expect(await ask(client, at(port))).toBe(`web ${client.host.ip}`);
    }
    expect(await ask(client, at(8080), UDP)).toBe(`web ${client.host.ip}`);
    expect(await ask(client, at(8081))).toBe("refused");
    expect(await ask(client, `${n2.host.ip}:8080`)).toBe("refused");
    expect(await ask(n1, at(8080))).toBe(`web ${n1.host.ip}`);
    expect(await ask(n1, "127.0.0.1:8080")).toBe("web 10.210.0.1");
    expect(await ask(n1, "127.0.0.1:8081")).toBe("web 10.210.0.1");
    expect(await ask(web, at(8080))).toBe("web 10.210.0.1");
    expect(await ask(other, at(8080))).toBe("web 10.210.0.3");
    expect(await ask(db, at(8080))).toBe(`web ${n2.host.ip}`);
  });

  it("get the packets of a UDP client that started before the port was published", async () => {
    const flow = site.flow(site.client, `${n2.host.ip}:7000`, UDP);
    expect(await flow()).toMatch(/^host /);
    const ports = [{ host: 7000, container: 80, count: 1, protocol: "udp" }] as const;
    await site.add("late", { address: "10.210.1.9", networks: [], ports });
    await site.apply();
    expect(await flow()).toMatch(/^late /);
  });

  it("share a service's connections evenly, also a backend's own", async () => {
    await balance("10.210.0.2", "10.210.1.2");
    const answers = async (place: Place, options = {}) =>
      [
        await ask(place, `${SERVICE}:81`, options),
        await ask(place, `${SERVICE}:81`, options),
      ].sort();
    expect(await answers(hidden)).toEqual(["db 10.210.0.4", "web 10.210.0.4"]);
    expect(await answers(hidden, UDP)).toEqual(["db 10.210.0.4", "web 10.210.0.4"]);
    expect(await answers(web)).toEqual(["db 10.210.0.2", "web 10.210.0.1"]);
    expect(await answers(n2)).toEqual(["db 10.210.1.1", "web 10.210.1.1"]);
  });

  it("are refused by a service without backends", async () => {
    await balance();
    for (const place of [web, n1]) expect(await ask(place, `${SERVICE}:80`)).toBe("refused");
    expect(await ask(web, `${SERVICE}:80`, UDP)).toBe("refused");
  });

  it("keep TCP connections to a withdrawn backend until it is gone, and move UDP flows at once", async () => {
    await site.add("old", { address: "10.210.1.4", networks: ["back"] });
    await balance("10.210.1.4");
    const [tcp, udp] = [site.flow(web, `${SERVICE}:80`), site.flow(web, `${SERVICE}:80`, UDP)];
    expect([await tcp(), await udp()]).toEqual(["old 10.210.0.2", "old 10.210.0.2"]);
    await balance("10.210.1.2");
    expect([await tcp(), await udp()]).toEqual(["old 10.210.0.2", "db 10.210.0.2"]);
    site.containers.pop();
    await site.apply();
    expect(await tcp()).toBe("refused");
  });

  it("keep their connections when a new process takes over, which removes the rest", async () => {
    const flow = site.flow(web, `${SERVICE}:80`);
    expect(await flow()).toBe("db 10.210.0.2");
    await n1.network.connect({ address: "10.210.0.77", networks: [] });
    await site.apply({ repair: true });
    const leftovers = async () =>
      (await n1.run(["sh", "-c", "ip link; ls /run/netns"])).match(/flotillav77/g);
    expect(await leftovers()).not.toBeNull();
    for (const machine of [n1, n2]) {
      machine.network = new HostNetwork({
        id: "test",
        run: machine.run,
        wireguardPrivateKey: machine.key,
      });
    }
    await site.apply();
    expect(await leftovers()).toBeNull();
    expect(await flow()).toBe("db 10.210.0.2");
  });

  it("get their rules and tunnel back after another program removed them", async () => {
    await site.apply({ repair: true });
    await n1.run(["sh", "-c", "nft flush ruleset; ip link delete flotilla-vx"]);
    await site.apply({ repair: true });
    expect(await ask(web, `${SERVICE}:80`)).toBe("db 10.210.0.2");
    expect(await ask(other, "10.210.0.2:80")).toBe("refused");
  });

  it.each([
    "flush table inet flotilla",
    "flush map inet flotilla services; add element inet flotilla internal { 10.210.0.2 }",
    "insert rule inet flotilla networks_10.210.0.3 accept",
    "add chain inet flotilla extra { type filter hook forward priority 0; policy drop; }",
  ])("get their rules back after %s", async (damage) => {
    const before = await rulesOf(n1);
    await n1.run(["nft", damage]);
    expect(await rulesOf(n1)).not.toEqual(before);
    await site.apply({ repair: true }, [n1]);
    expect(await rulesOf(n1)).toEqual(before);
  });

  it.each([
    "nft flush ruleset",
    "ip link delete flotilla-vx",
    "ip route flush proto 210",
    "ip address flush dev flotilla0",
    "echo 0 > /proc/sys/net/ipv4/conf/flotilla-vx/forwarding",
  ])("have a watch that notices %s", async (damage) => {
    using watch = new HostWatch(n1.enter);
    // The first call starts the watch, which reports one change when it listens.
    expect(watch.takeChange()).toBe(true);
    await waitFor("the watch to listen", () => watch.takeChange());
    await n1.run(["sh", "-c", damage]);
    await waitFor("the event", () => watch.takeChange());
    await site.apply({ repair: true }, [n1]);
    expect(await ask(web, `${SERVICE}:80`)).toBe("db 10.210.0.2");
  });

  it("have a watch that tells the host's own firewall updates from those of other programs", async () => {
    const network = new HostNetwork({
      id: "test",
      run: (command, input) => n1.run(command, input),
    });
    const state = site.stateOf(n1);
    await network.apply(state);
    using watch = new HostWatch(n1.enter);
    const hasChanged = () => watch.takeChange(network.transactions);
    hasChanged();
    await waitFor("the watch to listen", hasChanged);

    const service = { address: "10.210.240.9", backends: ["10.210.0.2"] };
    async function update() {
      await network.apply({ ...state, services: [...state.services, service] });
      await network.apply(state);
      await sleep(300);
    }
    // A report that comes late counts as a change, so this may take several attempts.
    await waitFor("an update that is no change", () => update().then(() => !hasChanged()));

    await n1.run(["nft", "add table inet other; delete table inet other"]);
    await update();
    await waitFor("the other program's change", hasChanged);
  });

  it("start and stop together with a few programs, and one that fails holds up no other", async () => {
    const programs: string[] = [];
    const run: Run = (command, input) => {
      programs.push(command[0]);
      return n1.run(command, input);
    };
    const network = new HostNetwork({ id: "test", run });
    const before = site.stateOf(n1);
    await network.apply(before);
    const rules = await rulesOf(n1);
    const added = Array.from({ length: 12 }, (_, i) => ({
      address: `10.210.0.${100 + i}`,
      networks: ["back", "new"],
      ports: [{ host: 7100 + i, container: 80, count: 1, protocol: "tcp" }],
    }));
    const service = { address: "10.210.240.2", backends: added.map(({ address }) => address) };
    const containers = [...before.containers, ...added];
    const after = { ...before, containers, services: [...before.services, service] };
    programs.length = 0;
    await Promise.all(added.map((each) => network.connect(each, { delegate: true })));
    await network.apply(after);
    await network.apply(after);
    expect(programs.splice(0)).toEqual(["perl", "perl", "nft"]);
    await network.apply(before);
    await network.flushStaleFlows(after, before);
    expect(programs.splice(0)).toEqual(["nft", "ip", "sh"]);
    expect(await rulesOf(n1)).toEqual(rules);
    expect(await n1.run(["sh", "-c", "ip link; ls /run/netns"])).not.toMatch(/flotillav1\d\d/);

    await n1.run(["mkdir", network.namespacePath(added[1].address)]);
    const results = await Promise.allSettled(
      added.slice(0, 3).map((each) => network.connect(each)),
    );
    expect(results.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
    await n1.run(["rmdir", network.namespacePath(added[1].address)]);
    await site.apply({ repair: true }, [n1]);
  });

  it("lose no connection while a table of another layout is replaced, or the range widens", async () => {
    const rules = await rulesOf(n1);
    const old = readFileSync(new URL("table-0a7e35ad.nft", import.meta.url), "utf8");
    await n1.run(["nft", "-f", "-"], `delete table inet flotilla\n${old}`);
    const flow = site.flow(web, `${SERVICE}:80`);
    expect(await flow()).toBe("db 10.210.0.2");
    // It connects until its input ends, and prints the number of failures.
    const script = `$| = 1; print "\\n"; until (IO::Select->new(STDIN)->can_read(0.002)) {
      IO::Socket::INET->new(PeerAddr => "${SERVICE}:80", Timeout => 30) ? $ok++ : $failed++ }
      print $ok ? 0 + $failed : "none"`;
    const [file, ...args] = [
      ...web.enter,
      "perl",
      "-MIO::Select",
      "-MIO::Socket::INET",
      "-e",
      script,
    ];
    const client = spawn(file, args);
    await once(client.stdout, "data");
    n1.network = new HostNetwork({ id: "test", run: n1.run, wireguardPrivateKey: n1.key });
    await site.apply({}, [n1]);
    expect(await rulesOf(n1)).toEqual(rules);
    const wider = { range: "10.208.0.0/14", serviceRange: "10.210.240.0/20" };
    await n1.network.apply({ ...site.stateOf(n1), ...wider });
    expect(await ask(n1, `${SERVICE}:80`)).toBe("db 10.210.0.1");
    client.stdin.end();
    expect(await text(client.stdout)).toBe("0");
    expect(await flow()).toBe("db 10.210.0.2");
    await site.apply({}, [n1]);
  });

  it.for(["iptables-nft", "iptables-legacy"])(
    "pass a forward policy of drop in %s",
    async (iptables, { skip }) => {
      skip(!has(iptables), "needs the package iptables");
      const foreign = "-A FORWARD -s 192.0.2.1/32 -j ACCEPT";
      await n2.run(["sh", "-c", `${iptables} -P FORWARD DROP; ${iptables} ${foreign}`]);
      expect(await ask(web, "10.210.1.2:80", SILENT)).toBe("silence");
      await site.apply({ repair: true }, [n2, n2]);
      expect(await ask(web, "10.210.1.2:80")).toBe("db 10.210.0.2");
      expect(await ask(db, `${site.client.host.ip}:7000`)).toBe(`host ${n2.host.ip}`);
      expect(await ask(db, "10.210.1.3:80")).toBe("refused");
      expect((await n2.run([iptables, "-S", "FORWARD"])).trim().split("\n")).toEqual([
        "-P FORWARD DROP",
        foreign,
        "-A FORWARD -i flotilla+ -j ACCEPT",
        "-A FORWARD -o flotilla+ -j ACCEPT",
      ]);
      await removeForwarding(n2.run);
      expect(await n2.run([iptables, "-S", "FORWARD"])).toBe(`-P FORWARD DROP\n${foreign}\n`);
      await site.apply({ repair: true }, [n2]);
    },
  );

  it.for(["iptables-nft", "iptables-legacy", "nft"])(
    "reach their name server, and no other port of the host, past an input policy of drop in %s",
    async (program, { skip }) => {
      skip(!has(program), "needs the package iptables");
      const isNft = program === "nft";
      const policy = (verdict: string) =>
        isNft
          ? n2.run([
              "nft",
              `table inet own { chain in { type filter hook input priority 0; policy ${verdict}; }; }`,
            ])
          : n2.run([program, "-P", "INPUT", verdict.toUpperCase()]);
      const rules = () => n2.run(isNft ? ["nft", "list table inet own"] : [program, "-S", "INPUT"]);
      if (program === "iptables-nft") await site.serve(n2, "names", DNS_PORT);
      await policy("accept");
      const before = await rules();
      await policy("drop");
      expect(await ask(db, "10.210.1.1:53", { ...UDP, ...SILENT })).toBe("silence");
      await site.apply({ repair: true }, [n2, n2]);
      expect(await ask(db, "10.210.1.1:53")).toBe("names 10.210.1.2");
      expect(await ask(db, "10.210.1.1:7000", SILENT)).toBe("silence");
      expect(await ask(site.client, `${n2.host.ip}:${DNS_PORT}`, SILENT)).toBe("silence");
      expect((await rules()).match(/flotillav/g)).toHaveLength(4);

      // A chain that has only three of those rules gets the fourth.
      const rule = `INPUT -i flotillav+ -p tcp -m tcp --dport ${DASHBOARD_PORT} -j ACCEPT`;
      const listing = isNft ? await n2.run(["nft", "-a", "list table inet own"]) : "";
      const [, handle] = new RegExp(`dport ${DASHBOARD_PORT} .*(handle \\d+)`).exec(listing) ?? [];
      await n2.run(
        isNft ? ["nft", `delete rule inet own in ${handle}`] : [program, "-D", ...rule.split(" ")],
      );
      await site.apply({ repair: true }, [n2]);
      expect((await rules()).match(/flotillav/g)).toHaveLength(4);
      await policy("accept");
      await removeForwarding(n2.run);
      expect(await rules()).toBe(before);
      await site.apply({ repair: true }, [n2]);
    },
  );

  const REJECT = "-j REJECT --reject-with icmp-host-prohibited";
  /** The last rules of the input and forward chains. Oracle Cloud's images have the first kind. */
  const ENDINGS = [
    ["iptables-nft", REJECT],
    ["iptables-legacy", REJECT],
    ["iptables-nft", '-m comment --comment "the rest" -j DROP'],
    ["iptables-nft", "-j refuse-rest"],
    ["nft", 'counter reject with icmpx admin-prohibited comment "the rest"'],
    ["nft", "jump refuse-rest"],
  ];

  it.for(ENDINGS)("pass chains of %s that end in %s", async ([program, ending], { skip }) => {
    skip(!has(program), "needs the package iptables");
    const isNft = program === "nft";
    const sh = (script: string) => n2.run(["sh", "-ec", script]);
    const chain = (hook: string, rule: string) =>
      `chain own_${hook} { type filter hook ${hook} priority 0; ${rule}; ${ending}; }`;
    await removeForwarding(n2.run);
    await sh(
      isNft
        ? `nft 'table inet ending { chain refuse-rest { limit rate 1/hour counter; reject; };
            ${chain("input", "ct state established accept")};
            ${chain("forward", "tcp dport 7000 drop")}; }'`
        : `${program} -P FORWARD ACCEPT; ${program} -F FORWARD
          ${program} -N refuse-rest; ${program} -A refuse-rest ${REJECT}
          ${program} -A INPUT -m state --state ESTABLISHED -j ACCEPT
          ${program} -A FORWARD -p tcp --dport 7000 -j DROP
          ${program} -A INPUT ${ending}; ${program} -A FORWARD ${ending}`,
    );
    const rules = () => sh(isNft ? "nft --stateless list table inet ending" : `${program} -S`);
    const before = await rules();
    // The tunnel's port is the administrator's to open. Rules that an earlier release left are at the end of the chain.
    const more = isNft
      ? ["nft insert rule inet ending own_input udp dport 8473 accept"]
      : [`${program} -I INPUT -p udp --dport 8473 -j ACCEPT`];
    more.push(
      isNft
        ? `nft 'add rule inet ending own_forward iifname "flotilla*" counter accept'`
        : `${program} -A FORWARD -i flotilla+ -j ACCEPT`,
    );
    await sh(more.join("\n"));
    onTestFinished(async () => {
      await sh(isNft ? "nft delete table inet ending" : `${program} -F; ${program} -X`);
      await site.apply({ repair: true }, [n2]);
    });
    expect(await ask(web, "10.210.1.2:80", SILENT)).not.toMatch(/^db/);

    await site.apply({ repair: true }, [n2, n2]);
    expect(await ask(web, "10.210.1.2:80", { wait: 10 })).toBe("db 10.210.0.2");
    expect(await ask(db, "10.210.1.1:53")).toBe("names 10.210.1.2");
    expect(await ask(db, "10.210.1.1:7000", SILENT)).not.toMatch(/^host/);
    expect(await ask(db, `${site.client.host.ip}:7000`, SILENT)).toBe("silence");
    expect((await rules()).match(/flotilla/g)).toHaveLength(6);
    await removeForwarding(n2.run);
    expect((await rules()).replace(/.*8473.*\n/, "")).toBe(before);
  });

  it("have MAC addresses that udev leaves alone", async () => {
    const script = "mount -t sysfs sysfs /sys; cat /sys/class/net/flotilla[v-]*/addr_assign_type";
    const types = await n2.run(["unshare", "--mount", "sh", "-ec", script]);
    // 1 is a random address, and 3 one that was set.
    expect(types).toMatch(/^(3\n){3,}$/);
  });

  it.skipIf(!has("wg") || !has("wireguard-go"))(
    "keep their connections across a switch to WireGuard and back",
    async () => {
      const flow = site.flow(web, `${SERVICE}:80`);
      expect(await flow()).toBe("db 10.210.0.2");
      const tunnels = async () => (await n1.run(["ip", "-brief", "link"])).match(/flotilla-\w+/g);
      site.backend = "wireguard";
      await site.apply();
      expect(await tunnels()).toEqual(["flotilla-wg"]);
      expect(await flow()).toBe("db 10.210.0.2");
      expect(await ask(other, "10.210.1.2:80")).toBe("refused");
      await waitFor("a handshake", async () =>
        /\t[1-9]/.test(await n1.run(["wg", "show", "flotilla-wg", "latest-handshakes"])),
      );
      await site.apply({ repair: true });
      expect(await flow()).toBe("db 10.210.0.2");
      site.backend = "vxlan";
      await site.apply();
      expect(await tunnels()).toEqual(["flotilla-vx"]);
      expect(await flow()).toBe("db 10.210.0.2");
    },
  );

  it("are not set up on a host that uses a part of the range", async () => {
    const { run, network } = site.client;
    const state = { ...site.stateOf(n1), subnet: "10.210.9.0/24" };
    await expect(network.apply(state)).rejects.toMatchObject({
      code: "range-clash",
      message: "the container range 10.210.0.0/16 overlaps 10.210.0.0/16 on eth0",
    });
    expect(await run(["sh", "-c", "nft list tables; ip link"])).not.toContain("flotilla");
  });

  it("leave no link, route or rule when the network is removed", async () => {
    await removeNetwork("test", n2.run);
    const state = await n2.run(["sh", "-c", "ip link; ip route; nft list ruleset; ip netns"]);
    expect(state).not.toMatch(/flotilla|proto 210/);
    expect(state).toContain(n2.host.ip);
  });
});
