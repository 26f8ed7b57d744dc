import { harmless } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import type { DeployContext } from "../context.js";

/** Returns the names of the external networks that these services join. */
export function externalNetworksOf(project: Project, services: readonly string[]): string[] {
  const keys = services.flatMap((name) => Object.keys(project.services[name]?.networks ?? {}));
  return [...new Set(keys)].flatMap((key) => {
    const network = project.networks[key];
    return network?.external ? network.name : [];
  });
}

/** Warns of each of these networks whose project is down. A limited caller cannot see that. */
export async function warnOfDownNetworks(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  names: readonly string[],
): Promise<void> {
  if (names.length === 0) return;

  const { networks = [] } = await api.network();
  for (const { name, down } of networks) {
    if (!down || !names.includes(name)) continue;
    const message = `the external network ${name} keeps the restrictions of the project that defines it, which is down`;
    warn({ code: "unknown-network", message: harmless(message) });
  }
}
