import { PREFIX } from "../names.js";
import { type Run, runScript } from "./commands.js";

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

/**
 * Lets container traffic through other tables' forward chains whose policy is drop, as Docker sets it.
 * An accept in one table cannot override a drop in another, so each such chain gets two rules. They
 * go last, which leaves every existing rule in force.
 */
export async function allowForwarding(run: Run): Promise<void> {
  for (const { family, table, name } of await droppingChains(run, "forward")) {
    const chain = `${family} ${table} ${name}`;
    const rules = await run(["nft", "list", "chain", family, table, name]);
    const missing = ["iifname", "oifname"]
      .map((match) => `${match} "${PREFIX}*"`)
      .filter((match) => !rules.includes(match));
    if (missing.length === 0) continue;
    const lines = missing.map((match) => `add rule ${chain} ${match} counter accept\n`);
    await run(["nft", "-f", "-"], lines.join(""));
  }
  const legacy = "iptables-legacy -w 5";
  await runScript(run, [
    `${HAS_LEGACY} && ${legacy} -S FORWARD | grep -qx -- '-P FORWARD DROP' || exit 0`,
    ...["-i", "-o"].map((flag) => {
      const rule = `FORWARD ${flag} ${PREFIX}+ -j ACCEPT`;
      return `${legacy} -C ${rule} 2>/dev/null || ${legacy} -A ${rule}`;
    }),
  ]);
}

/** Returns the other tables, such as `ip filter`, that drop input by default and have no rule for containers. */
export async function tablesBlockingInput(run: Run): Promise<string[]> {
  const found: string[] = [];
  for (const { family, table } of await droppingChains(run, "input")) {
    const rules = await run(["nft", "--terse", "list", "table", family, table]);
    if (!rules.includes(`"${PREFIX}v*"`)) found.push(`${family} ${table}`);
  }
  return found;
}

async function droppingChains(run: Run, hook: string): Promise<Chain[]> {
  const listing = await run(["nft", "--json", "list", "chains"]);
  const { nftables } = JSON.parse(listing) as { nftables: { chain?: Chain }[] };
  return nftables
    .flatMap(({ chain }) => chain ?? [])
    .filter((chain) => chain.hook === hook && chain.policy === "drop")
    .filter(({ family }) => family === "ip" || family === "inet")
    .filter(({ table, name }) => /^[\w.-]+ [\w.-]+$/.test(`${table} ${name}`));
}
