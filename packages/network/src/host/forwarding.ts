// Turns IPv4 forwarding on for containers, without making the host a router.
//
// Replies and published ports arrive on any link, so each link must forward. The host-wide switch
// `ip_forward` is left to the administrator and to programs such as Docker, libvirt and VPNs. While it
// is off, the firewall drops transit traffic.
import { PREFIX } from "../names.js";
import { type AllowedTransit, TRANSIT_CHAIN } from "../plan/transit.js";
import { type Run, runScript, succeeds } from "./commands.js";
import { foreignRules, listChains } from "./foreign-chains.js";

const SETTINGS = "/proc/sys/net/ipv4/conf";

/**
 * The kernel forwards for any value but 0, and other programs write 1. So a link's value shows who has
 * turned it on, also after a restart. A write of 1 to `ip_forward` replaces every link's value.
 */
const OWN_VALUE = "2";

/** A link's name that needs no escapes in a rule. */
const NAME = String.raw`[\w.@=,~-]+`;
const NETWORK = String.raw`\d+(?:\.\d+){3}(?:/\d+)?`;

/** A rule that accepts by links and addresses alone, as nft lists it. VPN servers add such rules. */
const PLAIN_ACCEPT = new RegExp(
  String.raw`^((?:(?:[io]ifname (?:!= )?"${NAME}\*?"|ip [sd]addr (?:!= )?${NETWORK}) +)+)(?:counter )?accept(?: comment .*)?$`,
);

/** Returns the transit traffic that the host allows, or undefined if it is a router. */
export async function observeTransit(run: Run): Promise<AllowedTransit | undefined> {
  const values = await readValues(run);
  if (values.get("all") !== "0") return undefined;

  const isRouting = (name: string): boolean => !["0", OWN_VALUE].includes(values.get(name) ?? "0");
  const links = [...values.keys()].filter((name) => isRouting(name) && !name.startsWith(PREFIX));
  // Docker only sets the policy of the forward chain, so a container on the host's network can let
  // its VPN through with a rule. It cannot change `ip_forward`.
  const rules = await foreignRules(run, await listChains(run), "forward");
  const conditions = rules.flatMap((rule) => PLAIN_ACCEPT.exec(rule)?.[1]?.trim() ?? []);
  return { links, conditions: [...new Set(conditions)] };
}

/** Returns the value of `forwarding` for each link, and for `all` and `default`. */
async function readValues(run: Run): Promise<Map<string, string>> {
  // A link may disappear meanwhile.
  const output = await runScript(run, [`cd ${SETTINGS}`, "grep -s '' ./*/forwarding || :"]);
  const lines = output.matchAll(new RegExp(String.raw`^\./(${NAME})/forwarding:(-?\d+)$`, "gm"));
  return new Map([...lines].map(([, name = "", value = ""]) => [name, value]));
}

/** Returns the shell lines that replace one value of `forwarding` on all present and future links. */
function replaceValues(from: string, to: string): string[] {
  // The default comes first, so that a link which appears meanwhile is not missed.
  return ["default", "*"].flatMap((links) => [
    `grep -lsx ${from} ${SETTINGS}/${links}/forwarding | while read -r file; do`,
    `  [ "$file" = ${SETTINGS}/all/forwarding ] || echo ${to} >"$file" || [ ! -e "$file" ]`,
    "done",
  ]);
}

/** Turns forwarding on for each link that has it off. The firewall must already limit transit traffic. */
export async function enableForwarding(run: Run): Promise<void> {
  await runScript(run, replaceValues("0", OWN_VALUE));
}

/** Turns `ip_forward` off, and at once continues to forward on each link as {@link enableForwarding} does. */
export async function replaceHostWideForwarding(run: Run): Promise<void> {
  await runScript(run, [
    // The kernel would start to accept redirects.
    `redirects=$(cat ${SETTINGS}/all/accept_redirects)`,
    `echo 0 >${SETTINGS}/all/forwarding`,
    ...replaceValues("0", OWN_VALUE),
    `echo "$redirects" >${SETTINGS}/all/accept_redirects`,
  ]);
}

/** Reverts {@link enableForwarding}, and stops limiting the transit traffic of other programs. */
export async function disableForwarding(run: Run): Promise<void> {
  await runScript(run, replaceValues(OWN_VALUE, "0"));
  // The table may be missing.
  await succeeds(run, ["nft", "flush", "chain", "inet", PREFIX, TRANSIT_CHAIN]);
}
