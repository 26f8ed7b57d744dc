import { type Run, runScript } from "./commands.js";
import MATCH from "./match-flows.awk?raw";

/**
 * Deletes the tracked connections that match any of the filters of `conntrack -D`. Each deletion scans
 * the kernel's whole table, so one listing first rules out the addresses that have no connection.
 */
export async function deleteFlows(run: Run, filters: readonly string[]): Promise<void> {
  const sourceOf = (filter: string): string | undefined => /--\w+-src \S+/.exec(filter)?.[0];
  const sources = new Set(filters.flatMap((filter) => sourceOf(filter) ?? []));
  const found = sources.size < 2 ? sources : await inUse(run, [...sources]);
  const needed = filters.filter((filter) => {
    const source = sourceOf(filter);
    return source === undefined || found.has(source);
  });
  if (needed.length === 0) return;
  // conntrack also exits with 1 if nothing matched.
  const lines = needed.map((filter) => `conntrack -D ${filter} >/dev/null 2>&1 || [ $? = 1 ]`);
  await runScript(run, ["conntrack --version", ...lines]);
}

/** Returns all sources if it cannot tell, as without awk or with more than fit into an argument. */
async function inUse(run: Run, sources: readonly string[]): Promise<Set<string>> {
  const output = await runScript(run, [
    "command -v conntrack >/dev/null",
    `conntrack -L 2>/dev/null | awk -v wanted='${sources.join(",")}' '${MATCH}'`,
  ]).catch(() => undefined);
  return new Set(output?.split("\n") ?? sources);
}
