import type { Flow } from "../plan/resets.js";
import { type Run, runScript } from "./commands.js";
import MATCH from "./match-flows.awk?raw";

/** Matches the lines of conntrack whose client may still wait for data. */
const OPEN_TCP = "^tcp .* (ESTABLISHED|FIN_WAIT|CLOSE_WAIT) ";
/** The first addresses in a line are those before NAT. */
const ORIGINAL_DIRECTION = /^tcp .*? src=([\d.]+) dst=([\d.]+) sport=(\d+) dport=(\d+)/gm;

/**
 * Deletes the tracked connections that match any of the filters of `conntrack -D`. Each deletion scans
 * the kernel's whole table, so one listing first rules out the addresses that have no connection.
 * Returns the TCP connections that were open.
 */
export async function deleteFlows(run: Run, filters: readonly string[]): Promise<Flow[]> {
  const sourceOf = (filter: string): string | undefined => /--\w+-src \S+/.exec(filter)?.[0];
  const sources = new Set(filters.flatMap((filter) => sourceOf(filter) ?? []));
  const found = sources.size < 2 ? sources : await inUse(run, [...sources]);
  const needed = filters.filter((filter) => {
    const source = sourceOf(filter);
    return source === undefined || found.has(source);
  });
  if (needed.length === 0) return [];

  // conntrack and grep also exit with 1 if nothing matched.
  const lines = needed.flatMap((filter) => [
    `deleted=$(conntrack -D ${filter} 2>/dev/null) || [ $? = 1 ]`,
    `echo "$deleted" | grep -E '${OPEN_TCP}' || [ $? = 1 ]`,
  ]);
  return parseFlows(await runScript(run, ["conntrack --version", ...lines]));
}

function parseFlows(output: string): Flow[] {
  return [...output.matchAll(ORIGINAL_DIRECTION)].map(
    ([, client = "", server = "", clientPort, serverPort]) => ({
      client,
      clientPort: Number(clientPort),
      server,
      serverPort: Number(serverPort),
    }),
  );
}

/** Returns all sources if it cannot tell, as without awk or with more than fit into an argument. */
async function inUse(run: Run, sources: readonly string[]): Promise<Set<string>> {
  const output = await runScript(run, [
    "command -v conntrack >/dev/null",
    `conntrack -L 2>/dev/null | awk -v wanted='${sources.join(",")}' '${MATCH}'`,
  ]).catch(() => undefined);
  return new Set(output?.split("\n") ?? sources);
}
