import { DNS_PORT, PREFIX, STORE_PORT, VETH_PREFIX } from "../names.js";
import { type Run, runScript, succeeds } from "./commands.js";

interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string;
  readonly policy?: string;
}

/** `iptables-legacy` would create the table if it did not exist, so the file is checked first. */
const HAS_LEGACY =
  "grep -qsx filter /proc/net/ip_tables_names && command -v iptables-legacy >/dev/null";

const LEGACY = "iptables-legacy -w 5";
const LEGACY_RULES = ["-i", "-o"].map((flag) => `FORWARD ${flag} ${PREFIX}+ -j ACCEPT`);

/** The gateway's own services. The host's other ports stay as closed to containers as they were. */
const GATEWAY_PORTS = [`udp ${DNS_PORT}`, `tcp ${DNS_PORT}`, `tcp ${STORE_PORT}`].map((each) =>
  each.split(" "),
);
const IPTABLES_INPUT_RULES = GATEWAY_PORTS.map(
  ([protocol, port]) => `INPUT -i ${VETH_PREFIX}+ -p ${protocol} --dport ${port} -j ACCEPT`,
);
const IPTABLES_NFT = "iptables-nft -w 5";

/**
 * Current versions of firewalld let no other program change their table. The binding is not
 * permanent, so it is repeated after a restart of firewalld.
 */
function trustInFirewalld(run: Run, verb: "add" | "remove"): Promise<boolean> {
  return succeeds(run, ["firewall-cmd", "--zone=trusted", `--${verb}-interface=${PREFIX}+`]);
}

/**
 * Lets container traffic through other tables' forward chains whose policy is drop, as Docker sets it.
 * An accept in one table cannot override a drop in another, so each such chain gets two rules. They
 * go last, which leaves every existing rule in force. firewalld is asked to trust the links instead.
 */
export async function allowForwarding(run: Run): Promise<void> {
  const chains = await listChains(run);
  // A failure is not fatal: tablesBlockingInput reports it.
  if (await firewalldBlocks(run, chains)) await trustInFirewalld(run, "add");
  await allowGatewayInput(run, chains).catch(() => undefined);
  for (const { family, table, name } of droppingChains(chains, "forward")) {
    const chain = `${family} ${table} ${name}`;
    const rules = await run(["nft", "list", "chain", family, table, name]);
    const missing = ["iifname", "oifname"]
      .map((match) => `${match} "${PREFIX}*"`)
      .filter((match) => !rules.includes(match));
    if (missing.length === 0) continue;
    const lines = missing.map((match) => `add rule ${chain} ${match} counter accept\n`);
    await run(["nft", "-f", "-"], lines.join(""));
  }
  await runScript(run, [
    `${HAS_LEGACY} && ${LEGACY} -S FORWARD | grep -qx -- '-P FORWARD DROP' || exit 0`,
    ...LEGACY_RULES.map((rule) => `${LEGACY} -C ${rule} 2>/dev/null || ${LEGACY} -A ${rule}`),
  ]);
}

/**
 * Lets containers reach their name server through other input chains whose policy is drop, as ufw sets
 * it. The rules go first, because ufw's last ones would log each query as blocked.
 */
async function allowGatewayInput(run: Run, chains: readonly Chain[]): Promise<void> {
  const insert = (iptables: string): string[] =>
    IPTABLES_INPUT_RULES.map(
      (rule) => `${iptables} -C ${rule} 2>/dev/null || ${iptables} -I ${rule}`,
    );
  await runScript(run, [
    `${HAS_LEGACY} && ${LEGACY} -S INPUT | grep -qx -- '-P INPUT DROP' || exit 0`,
    ...insert(LEGACY),
  ]);
  for (const chain of droppingChains(chains, "input")) {
    const { family, table, name } = chain;
    const rules = await run(["nft", "list", "chain", family, table, name]);
    if (rules.includes(`"${VETH_PREFIX}*"`)) continue;
    const lines = GATEWAY_PORTS.map(
      ([protocol, port]) =>
        `insert rule ${family} ${table} ${name} iifname "${VETH_PREFIX}*" ${protocol} dport ${port} counter accept\n`,
    );
    // iptables before 1.8.8 refuses its whole table once nft has written a port into it.
    if (await belongsToIptables(run, chain)) await runScript(run, insert(IPTABLES_NFT));
    else await run(["nft", "-f", "-"], lines.join(""));
  }
}

async function belongsToIptables(run: Run, { family, table, name }: Chain): Promise<boolean> {
  if (`${family} ${table} ${name}` !== "ip filter INPUT") return false;
  return await succeeds(run, ["iptables-nft", "--version"]);
}

/** Removes the rules and the zone binding that flotillad has added to other firewalls. */
export async function removeForwarding(run: Run): Promise<void> {
  const chains = await listChains(run);
  if (chains.some(isFirewalld)) await trustInFirewalld(run, "remove");
  for (const chain of filterChains(chains, "input")) {
    if (!(await belongsToIptables(run, chain))) continue;
    await runScript(
      run,
      IPTABLES_INPUT_RULES.map((rule) => `${IPTABLES_NFT} -D ${rule} 2>/dev/null || :`),
    );
  }
  const input = `iifname "${VETH_PREFIX}\\*" (?:udp|tcp) dport (?:${DNS_PORT}|${STORE_PORT})`;
  const match = `[io]ifname "${PREFIX}\\*"|${input}`;
  const ours = new RegExp(`^\\s*(?:${match}) counter accept # handle (\\d+)$`, "gm");
  // The policy may have changed since the rules were added, as after `ufw disable`.
  const changed = ["forward", "input"].flatMap((hook) => filterChains(chains, hook));
  for (const { family, table, name } of changed) {
    const rules = await run([
      "nft",
      "--stateless",
      "--handle",
      "list",
      "chain",
      family,
      table,
      name,
    ]);
    for (const [, handle = ""] of rules.matchAll(ours)) {
      await run(["nft", "delete", "rule", family, table, name, "handle", handle]);
    }
  }
  await runScript(run, [
    `${HAS_LEGACY} || exit 0`,
    ...[...LEGACY_RULES, ...IPTABLES_INPUT_RULES].map(
      (rule) => `${LEGACY} -D ${rule} 2>/dev/null || :`,
    ),
  ]);
}

/** Returns the other tables, such as `ip filter`, that drop input by default and have no rule for containers. */
export async function tablesBlockingInput(run: Run): Promise<string[]> {
  const chains = await listChains(run);
  const found = (await firewalldBlocks(run, chains)) ? ["inet firewalld"] : [];
  for (const { family, table } of droppingChains(chains, "input")) {
    const rules = await run(["nft", "--terse", "list", "table", family, table]);
    if (!rules.includes(`"${PREFIX}v*"`)) found.push(`${family} ${table}`);
  }
  return found;
}

/** firewalld's chains end in a reject rule. A zone that the administrator chose for the links counts. */
async function firewalldBlocks(run: Run, chains: readonly Chain[]): Promise<boolean> {
  if (!chains.some(isFirewalld)) return false;
  // The table disappears if firewalld stops meanwhile.
  return await run(["nft", "--terse", "list", "table", "inet", "firewalld"]).then(
    (rules) => !rules.includes(`"${PREFIX}*"`),
    () => false,
  );
}

function isFirewalld({ family, table }: Chain): boolean {
  return family === "inet" && table === "firewalld";
}

async function listChains(run: Run): Promise<Chain[]> {
  const listing = await run(["nft", "--json", "list", "chains"]);
  const { nftables } = JSON.parse(listing) as { nftables: { chain?: Chain }[] };
  return nftables.flatMap(({ chain }) => chain ?? []);
}

function droppingChains(chains: readonly Chain[], hook: string): Chain[] {
  return filterChains(chains, hook).filter(({ policy }) => policy === "drop");
}

function filterChains(chains: readonly Chain[], hook: string): Chain[] {
  return chains
    .filter((chain) => chain.hook === hook)
    .filter(({ family }) => family === "ip" || family === "inet")
    .filter(({ table, name }) => /^[\w.-]+ [\w.-]+$/.test(`${table} ${name}`));
}
