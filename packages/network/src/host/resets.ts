import type { Reset } from "../plan/resets.js";
import { type Run, runScript } from "./commands.js";

/**
 * Aborts sockets, so that their owners get ECONNABORTED. A kernel without CONFIG_INET_DIAG_DESTROY
 * leaves them open.
 */
export async function resetSockets(
  run: Run,
  resets: readonly Reset[],
  namespacePath: (container: string) => string,
): Promise<void> {
  if (resets.length === 0) return;
  const lines = resets.map(({ container, filter }) => {
    // Parentheses are the only characters of a filter that the shell would interpret.
    const kill = `ss --kill --tcp --numeric ${filter.replace(/[()]/g, "\\$&")} >/dev/null`;
    if (container === undefined) return kill;

    // The client may have been removed meanwhile.
    const path = namespacePath(container);
    return `nsenter --net=${path} ${kill} || [ ! -e ${path} ]`;
  });
  await runScript(run, lines);
}
