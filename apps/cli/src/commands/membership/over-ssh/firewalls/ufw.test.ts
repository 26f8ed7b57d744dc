import { expect, it } from "vitest";
import { parseNetwork } from "../addresses.js";
import { clusterOpenings, UNDERLAY, WEB } from "./firewall.js";
import { changesToOpen, readFirewalls, undoCommands } from "./index.js";

/** A server with a public, a private and a VPN interface. */
function ufwWith(...rules: string[]) {
  const facts = {
    ufw: ["on", ...rules.map((rule) => `-A ufw-user-input ${rule}`)].join(";").split(" "),
    links: ["lo,127.0.0.1", "eth0,203.0.113.1", "eth1,10.0.0.1", "tailscale0,100.64.0.1"],
    routes: ["eth0,00000000,00000000"],
  };
  const words = (name: string) => facts[name] ?? [];
  return readFirewalls({ network: parseNetwork(words), words });
}

async function commandsAt(ip: string, ...rules: string[]) {
  const changes = changesToOpen(await ufwWith(...rules), ip, [...clusterOpenings("10.0.0.2"), WEB]);
  return changes.map(({ command }) =>
    command.replace(/^ufw allow proto | comment flotilla$|to any port /g, ""),
  );
}
const all = ["tcp from 10.0.0.2 2379,2380,49153", "udp from 10.0.0.2 8473,51873", "tcp 80,443"];

it("opens in ufw only what is closed, and the cluster's ports only to the peer", async () => {
  const commands = (...rules: string[]) => commandsAt("10.0.0.1", ...rules);
  expect(await commands("-p tcp -m tcp --dport 22 -j ACCEPT", "-s 10.0.0.3/32 -j ACCEPT")).toEqual(
    all,
  );
  expect(await commands("-p tcp -m tcp --dport 80 -j DROP")).toEqual(all);
  expect(await commands("-s 10.0.0.0/24 -j ACCEPT")).toEqual(["tcp 80,443"]);
  expect(await commands("-p tcp -m multiport --dports 80,2000:3000 -j ACCEPT")).toEqual([
    "tcp from 10.0.0.2 49153",
    all[1],
    "tcp 443",
  ]);
});

it("finds no firewall on a server where none is on", async () => {
  expect(await readFirewalls({ words: () => [] })).toEqual([]);
});

it.each([
  ["-i tailscale0", "10.0.0.1", all],
  ["-i tailscale0", "100.64.0.1", [all[2]]],
  ["-i eth+", "10.0.0.1", [all[2]]],
  ["-i eth0", "10.0.0.1", all],
  ["-i eth0", "198.51.100.1", [all[2]]],
  ["-d 192.168.0.0/16", "10.0.0.1", all],
  ["-d 10.0.0.0/24", "10.0.0.1", []],
  ["-d 10.0.0.1/32 -i eth0", "10.0.0.1", all],
  ["-i tailscale0 -p tcp -m multiport --dports 80,443", "10.0.0.1", all],
  ["-i eth0 -p tcp -m multiport --dports 80,443", "10.0.0.1", all.slice(0, 2)],
  ["-p udp -m udp --sport 53", "10.0.0.1", all],
])("counts the rule %s for the machine %s only where it applies", async (rule, ip, expected) => {
  expect(await commandsAt(ip, `${rule} -j ACCEPT`)).toEqual(expected);
});

it("finds a limit only on its port", async () => {
  const limit = "-p tcp -m tcp --dport 22 -m recent --update --seconds 30 -j ufw-user-limit";
  const [limited] = await ufwWith(limit);
  expect(limited.loginWarning("22")).toContain("ufw allow 22/tcp");
  expect(limited.loginWarning("2222")).toBeUndefined();
  const [open] = await ufwWith("-p tcp -m tcp --dport 22 -j ACCEPT");
  expect(open.loginWarning("22")).toBeUndefined();
});

it("deletes only the set-up's own rules", () => {
  const added = `Added user rules (see 'ufw status' for running firewall):
ufw allow 22/tcp comment 'flotilla'
ufw allow 443/tcp comment 'flotilla'
ufw allow 51874/udp comment 'flotilla'
ufw allow 51820/udp comment 'flotilla'
ufw allow from 10.0.0.2 to any port 2379,49153 proto tcp comment 'flotilla'
ufw allow from 10.0.0.2 to any port 5432 proto tcp comment 'flotilla'
ufw allow from 10.0.0.2 to any port 2380 proto tcp
ufw allow from 10.0.0.22 to any port 8473,51873 proto udp comment 'flotilla'
`;
  const underlay = "ufw delete allow proto udp to any port 51874";
  const forPeer = "ufw delete allow proto tcp from 10.0.0.2 to any port 2379,49153";
  expect(undoCommands(added, clusterOpenings("10.0.0.2"))).toEqual([forPeer]);
  expect(undoCommands(added, [UNDERLAY])).toEqual([underlay]);
  expect(undoCommands(added)).toEqual([
    forPeer,
    "ufw delete allow proto udp from 10.0.0.22 to any port 8473,51873",
    "ufw delete allow proto tcp to any port 443",
    underlay,
  ]);
});
