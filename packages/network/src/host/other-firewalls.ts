import { DASHBOARD_PORT, DNS_PORT, PREFIX, STORE_PORT, VETH_PREFIX } from "../names.js";
import { type Run, runScript, succeeds } from "./commands.js";
import { jumpToDockerUser, removeDockerUserJumps } from "./docker-user.js";
import {
  type AcceptRule,
  type ChainInfo,
  type ClosedChain,
  closedChains,
  foreignChains,
  HAS_LEGACY,
  IPTABLES_NFT,
  iptablesRule,
  isIptablesChain,
  LEGACY,
  listChains,
  nftRule,
  nftRules,
} from "./foreign-chains.js";

const FORWARD_RULES: readonly AcceptRule[] = [
  { direction: "i", prefix: PREFIX },
  { direction: "o", prefix: PREFIX },
];

/** The gateway's own services. The host's other ports stay as closed to containers as they were. */
const INPUT_RULES: readonly AcceptRule[] = [
  { direction: "i", prefix: VETH_PREFIX, port: { protocol: "udp", number: DNS_PORT } },
  { direction: "i", prefix: VETH_PREFIX, port: { protocol: "tcp", number: DNS_PORT } },
  { direction: "i", prefix: VETH_PREFIX, port: { protocol: "tcp", number: STORE_PORT } },
  { direction: "i", prefix: VETH_PREFIX, port: { protocol: "tcp", number: DASHBOARD_PORT } },
];

/**
 * Current versions of firewalld let no other program change their table. The binding is not
 * permanent, so it is repeated after a restart of firewalld.
 */
function trustInFirewalld(run: Run, verb: "add" | "remove"): Promise<boolean> {
  return succeeds(run, ["firewall-cmd", "--zone=trusted", `--${verb}-interface=${PREFIX}+`]);
}

/**
 * Lets container traffic through other tables' chains that have the policy drop, as Docker and ufw set
 * it, or that end in a reject rule. An accept in one table cannot override a drop in another, so each
 * such chain gets its own rules. firewalld is asked to trust the links instead.
 */
export async function allowForwarding(run: Run): Promise<void> {
  const all = await listChains(run);
  // The administrator's restrictions must be in force before anything is let through.
  await jumpToDockerUser(run, all);
  // Failures for firewalld and for input are not fatal: tablesBlockingInput reports them.
  if (await firewalldBlocks(run, all)) await trustInFirewalld(run, "add");
  const { input, forward } = await closedChains(run, withoutFirewalld(all));
  // These go first, because ufw's last rules would log each query as blocked.
  for (const chain of input) await addMissing(chain, INPUT_RULES, "first").catch(() => undefined);
  // These go last, which leaves the rules for particular packets in force.
  for (const chain of forward) await addMissing(chain, FORWARD_RULES, "last");
}

/** Gives a chain the rules that it lacks. */
export async function addMissing(
  chain: ClosedChain,
  rules: readonly AcceptRule[],
  place: "first" | "last",
): Promise<void> {
  const missing = rules.filter((rule) => !chain.hasRuleFor(rule));
  if (missing.length > 0) await chain.add(missing, place);
}

/** Removes the rules and the zone binding that flotillad has added to other firewalls. */
export async function removeForwarding(run: Run): Promise<void> {
  const all = await listChains(run);
  await removeDockerUserJumps(run, all);
  if (all.some(isFirewalld)) await trustInFirewalld(run, "remove");
  await removeRules(run, all, { input: INPUT_RULES, forward: FORWARD_RULES });
}

/** Deletes rules that {@link addMissing} has added. */
export async function removeRules(
  run: Run,
  all: readonly ChainInfo[],
  { input, forward }: Readonly<Record<"input" | "forward", readonly AcceptRule[]>>,
): Promise<void> {
  const removals = (iptables: string): string[] =>
    [
      ...input.map((rule) => `INPUT ${iptablesRule(rule)}`),
      ...forward.map((rule) => `FORWARD ${iptablesRule(rule)}`),
    ].map((rule) => `${iptables} -D ${rule} 2>/dev/null || :`);
  // A chain may be open by now, as after `ufw disable`.
  const chains = foreignChains(withoutFirewalld(all));
  if (chains.some(isIptablesChain)) await runScript(run, removals(IPTABLES_NFT));
  const ours = [...input, ...forward].map(nftRule);
  for (const chain of chains) {
    const { family, table, name } = chain;
    for (const { text, handle } of await nftRules(run, chain)) {
      if (!ours.includes(text)) continue;
      await run(["nft", "delete", "rule", family, table, name, "handle", handle]);
    }
  }
  await runScript(run, [`${HAS_LEGACY} || exit 0`, ...removals(LEGACY)]);
}

/** Returns the other tables, such as `ip filter`, that refuse input by default and have no rule for containers. */
export async function tablesBlockingInput(run: Run): Promise<string[]> {
  const all = await listChains(run);
  const found = (await firewalldBlocks(run, all)) ? ["inet firewalld"] : [];
  for (const { table } of (await closedChains(run, withoutFirewalld(all))).input) {
    if (table === undefined) continue;
    const rules = await run(["nft", "--terse", "list", "table", ...table.split(" ")]);
    if (!rules.includes(`"${VETH_PREFIX}*"`)) found.push(table);
  }
  return found;
}

/** firewalld's chains end in a reject rule. A zone that the administrator chose for the links counts. */
async function firewalldBlocks(run: Run, chains: readonly ChainInfo[]): Promise<boolean> {
  if (!chains.some(isFirewalld)) return false;
  // The table disappears if firewalld stops meanwhile.
  return await run(["nft", "--terse", "list", "table", "inet", "firewalld"]).then(
    (rules) => !rules.includes(`"${PREFIX}*"`),
    () => false,
  );
}

/** Tells whether a chain is firewalld's. */
export function isFirewalld({ family, table }: ChainInfo): boolean {
  return family === "inet" && table === "firewalld";
}

/** Returns the chains that programs other than firewalld own. */
export function withoutFirewalld(chains: readonly ChainInfo[]): ChainInfo[] {
  return chains.filter((chain) => !isFirewalld(chain));
}
