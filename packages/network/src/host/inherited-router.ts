// Migrates a host whose table has no transit chain. Releases up to 0.7.0 wrote that table and turned
// `ip_forward` on, without recording whether it had been on before. Until the next boot, only the absence
// of every sign of a gateway shows that nothing else needs it.
import { contains } from "../addresses.js";
import { PREFIX } from "../names.js";
import { TRANSIT_CHAIN } from "../plan/transit.js";
import { type Run, runScript } from "./commands.js";
import { type ChainInfo, foreignRules, listChains } from "./foreign-chains.js";
import { replaceHostWideForwarding } from "./forwarding.js";

/** The files of sysctl, network managers, firewalls, services and cron. grep follows only links that it is given. */
const CONFIGURATION = [
  "/etc",
  "/etc/sysctl.d/*.conf",
  "/run/sysctl.d",
  "/run/systemd/network",
  "/usr/lib/sysctl.d",
  "/usr/local/lib/sysctl.d",
  "/var/spool/cron",
];
const SETTING = "ip(v4)?[-_ ]?forward|IPMasquerade|ipv4[./]conf[./].*forwarding";
const TURNS_OFF = /^[\w./\s-]+=\s*(?:0|no|false)\s*$/;

/** The kinds of links that only connect a host to a network. Others serve VPNs, guests or containers. */
const UPLINK_KINDS = ["bond", "dummy", "ipvlan", "macvlan", "team", "veth", "vlan"];

interface LinkJson {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly linkinfo?: { readonly info_kind?: string };
  readonly addr_info?: readonly { readonly local?: string }[];
}

/**
 * Turns `ip_forward` off if the host still has the table of such a release, and shows no sign of being a
 * gateway. Call it before the table is replaced. `range` is that of the containers.
 */
export async function closeInheritedRouter(run: Run, range: string): Promise<void> {
  const chains = await listChains(run);
  const own = chains.filter(({ family, table }) => family === "inet" && table === PREFIX);
  if (own.length === 0 || own.some(({ name }) => name === TRANSIT_CHAIN)) return;
  if ((await run(["cat", "/proc/sys/net/ipv4/ip_forward"])).trim() === "0") return;

  // A sign that cannot be read may be there.
  if (await mayBeGateway(run, chains, range).catch(() => true)) return;
  await replaceHostWideForwarding(run);
}

async function mayBeGateway(
  run: Run,
  chains: readonly ChainInfo[],
  range: string,
): Promise<boolean> {
  const links = JSON.parse(await run(["ip", "-details", "-json", "address"])) as LinkJson[];
  if (links.some(servesOtherHosts)) return true;

  for (const hook of ["forward", "nat"] as const) {
    if ((await foreignRules(run, chains, hook)).length > 0) return true;
  }

  const addresses = links.flatMap(({ addr_info = [] }) => addr_info.map(({ local }) => local));
  const isOwn = (address: string): boolean =>
    addresses.includes(address) || contains("127.0.0.0/8", address) || contains(range, address);
  return (await tracksTransit(run, isOwn)) || (await isConfiguredToForward(run));
}

function servesOtherHosts({ ifname, flags, linkinfo }: LinkJson): boolean {
  if (ifname.startsWith(PREFIX) || !flags.includes("UP")) return false;
  return linkinfo?.info_kind !== undefined && !UPLINK_KINDS.includes(linkinfo.info_kind);
}

/** Tells whether the kernel tracks a connection between two other hosts. */
async function tracksTransit(run: Run, isOwn: (address: string) => boolean): Promise<boolean> {
  const flows = (await run(["conntrack", "-L", "-f", "ipv4"])).split("\n");
  // Broadcasts are never answered. The two sources of a flow are its two ends, also with NAT.
  return flows
    .filter((flow) => flow !== "" && !flow.includes("[UNREPLIED]"))
    .some((flow) => ![...flow.matchAll(/\bsrc=(\S+)/g)].some(([, end = ""]) => isOwn(end)));
}

async function isConfiguredToForward(run: Run): Promise<boolean> {
  const search = `grep -rhsiIE -D skip '${SETTING}' ${CONFIGURATION.join(" ")} || :`;
  const lines = (await runScript(run, [search])).split("\n");
  return lines.some((line) => !/^\s*(?:[#;]|$)/.test(line) && !TURNS_OFF.test(line));
}
