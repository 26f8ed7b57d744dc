import { readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { parseNetwork } from "../addresses.js";
import { firewallWarnings } from "../obstacles.js";
import { clusterOpenings, WEB } from "./firewall.js";
import { changesToOpen, readFirewalls, undoCommands } from "./index.js";

/** The answers of firewalld 2.3.1 on Debian 13, as scripts/ask-firewalld.sh prints them. */
const ANSWERS = readFileSync(new URL("firewalld-answers.txt", import.meta.url), "utf8");

/** Gives only the answers that a script asks for. */
const server = {
  answers: ANSWERS,
  async run(_task: string, script: string) {
    const questions = script.replaceAll("'", "").match(/(?<=^ask_firewalld )[^|\n]*[^ |\n]/gm);
    const sections = server.answers.split(/^(?=> )/m);
    return sections.filter((each) => questions.includes(each.split("\n")[0].slice(2))).join("");
  },
};

const ADDRESSES = {
  eth0: "203.0.113.1",
  eth1: "10.1.0.1",
  eth2: "10.2.0.1",
  eth3: "10.3.0.1",
  wg0: "10.4.0.1",
};

async function changesAt(ip: string | undefined, wanted, otherFacts = {}) {
  const facts = {
    firewalld: ["running"],
    links: Object.entries(ADDRESSES).map((entry) => entry.join()),
    routes: ["eth0,00000000,00000000", "eth1,0000010A,00FFFFFF"],
    ...otherFacts,
  };
  const words = (name: string) => facts[name] ?? [];
  const firewalls = await readFirewalls({ server, network: parseNetwork(words), words });
  return changesToOpen(firewalls, ip, wanted);
}

/** Returns the ports to open, by the zone of each configuration. */
async function portsAt(...args: Parameters<typeof changesAt>) {
  const ports = {};
  for (const { command } of await changesAt(...args)) {
    const [, permanent, zone, port] = /(--permanent )?--zone=(\w+) .* port="(\d+)"/.exec(command);
    const key = `${permanent ? "permanent" : "running"} ${zone}`;
    ports[key] = [...(ports[key] ?? []), Number(port)];
  }
  return ports;
}

const inBoth = (zone: string, ports: number[]) => ({
  [`running ${zone}`]: ports,
  [`permanent ${zone}`]: ports,
});
const ALL = [2379, 2380, 49153, 8473, 51873];

it("opens a port in each configuration that lacks it, to everyone or only to the peer", async () => {
  const wanted = [WEB, { protocol: "udp", ports: [8473], from: "10.0.0.2" }];
  const changes = await changesAt(ADDRESSES.eth0, wanted);
  const add = `--zone=public --add-rich-rule='rule priority="30153"`;
  const fromPeer = `family="ipv4" source address="10.0.0.2" port port="8473" protocol="udp" accept'`;
  expect(changes.map(({ command }) => command)).toEqual([
    `firewall-cmd ${add} port port="80" protocol="tcp" accept'`,
    `firewall-cmd --permanent ${add} port port="80" protocol="tcp" accept'`,
    `firewall-cmd --permanent ${add} port port="443" protocol="tcp" accept'`,
    `firewall-cmd ${add} ${fromPeer}`,
    `firewall-cmd --permanent ${add} ${fromPeer}`,
  ]);
  expect(changes.map(({ isForPeer }) => isForPeer)).toEqual([false, false, false, true, true]);
});

it.each([
  ["the default zone", "eth0", "10.0.0.2", inBoth("public", ALL)],
  ["the interface's zone, with its ports", "eth1", "10.1.0.2", inBoth("internal", [49153])],
  ["an accepting zone of several interfaces", "wg0", "10.4.0.2", {}],
  ["an accepting zone of a source", "eth1", "10.9.0.2", {}],
  ["the first by name of two sources' zones", "eth1", "10.9.1.2", inBoth("home", ALL)],
  ["the zone of a set of addresses", "eth1", "10.8.0.2", inBoth("work", ALL)],
  ["a zone whose priority beats a source", "eth2", "10.9.0.2", inBoth("dmz", ALL)],
  ["a rule for all of a peer's traffic", "eth0", "10.0.0.3", {}],
  ["a rule for a service", "eth0", "10.0.0.4", inBoth("public", [2380, 49153, 8473, 51873])],
  [
    "a rule for all other sources",
    "eth0",
    "203.0.113.2",
    inBoth("public", [2379, 2380, 8473, 51873]),
  ],
])("follows %s", async (_, link, peer, expected) => {
  expect(await portsAt(ADDRESSES[link], clusterOpenings(peer))).toEqual(expected);
});

it("covers a reload and a restart if an interface is in its zone only for now", async () => {
  expect(await portsAt(ADDRESSES.eth3, clusterOpenings("10.3.0.2"))).toEqual({
    ...inBoth("external", ALL),
    "permanent public": ALL,
  });
});

it("finds the interface behind NAT, and on a server without ip", async () => {
  const wanted = clusterOpenings("10.1.0.2");
  const behindNat = await portsAt("192.0.2.9", wanted, { routes: ["eth1,00000000,00000000"] });
  expect(behindNat).toEqual(inBoth("internal", [49153]));
  expect(await portsAt(ADDRESSES.eth1, wanted, { links: [] })).toEqual(behindNat);
});

it("opens the web ports on the default route too, and counts an included service", async () => {
  expect(await portsAt(ADDRESSES.eth1, [WEB])).toEqual({
    ...inBoth("internal", [80]),
    "running public": [80],
    "permanent public": [80, 443],
  });
});

it("leaves a web port alone that a rule opens to chosen clients", async () => {
  const ports = await portsAt(undefined, [WEB], { routes: ["eth2,00000000,00000000"] });
  expect(ports).toEqual(inBoth("dmz", [80]));
});

it("leaves a web port alone that a zone opens to its sources", async () => {
  const zone = "cdn (active)\n  target: default\n  sources: 198.51.100.0/24\n  ports: 80/tcp\n\n";
  server.answers = ANSWERS.replaceAll("--list-all-zones\n", `$&${zone}`);
  onTestFinished(() => {
    server.answers = ANSWERS;
  });
  expect(await portsAt(ADDRESSES.eth0, [WEB])).toEqual({ "permanent public": [443] });
});

it("names an IPv6 peer with its family", async () => {
  const [{ command }] = await changesAt("fd00::1", clusterOpenings("fd00::2"));
  expect(command).toContain('family="ipv6" source address="fd00::2"');
});

it("warns of each firewall of a server", async () => {
  const changes = await changesAt(ADDRESSES.eth0, [WEB], { ufw: ["on"] });
  expect(firewallWarnings([{ server: { label: "web" }, changes }]).join("\n")).toMatch(
    /^warning: ufw .*\n {2}on web:\n {4}ufw .*\nwarning: firewalld .*\n {2}on web:(\n {4}firewall-cmd .*){3}$/,
  );
});

it("deletes only the set-up's own rules", () => {
  const remove = `--zone=public --remove-rich-rule='rule priority="30153"`;
  const rule = `${remove} family="ipv4" source address="10.0.0.5" port port="2379" protocol="tcp" accept'`;
  const forPeer = [`firewall-cmd ${rule}`, `firewall-cmd --permanent ${rule}`];
  expect(undoCommands(ANSWERS, clusterOpenings("10.0.0.5"))).toEqual(forPeer);

  const others = undoCommands(ANSWERS).filter((command) => !forPeer.includes(command));
  expect(others.sort()).toEqual([
    expect.stringMatching(/--permanent .*"10\.0\.0\.55" port port="8473" protocol="udp"/),
    expect.stringMatching(/"10\.0\.0\.55" port port="8473" protocol="udp"/),
    `firewall-cmd ${remove} port port="443" protocol="tcp" accept'`,
  ]);
});
