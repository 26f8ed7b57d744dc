import { recordedNetworks } from "@flotilla/client/docker";
import { harmless } from "@flotilla/client/internal";
import { formatLocation } from "@flotilla/compose";
import { shellWord } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import type { ReadProject } from "./read-project.js";

/** Every cluster has these. */
const PREDEFINED = ["bridge", "default", "host", "none"];

/**
 * Throws if nobody has created an external network of these services, as Docker does. A limited caller
 * cannot see that, and may use only the networks that it was granted.
 */
export async function requireExternalNetworks(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  { project, services, stored }: Pick<ReadProject, "project" | "services" | "stored">,
): Promise<void> {
  const existing = [...PREDEFINED, ...recordedNetworks(stored.names("config"))];
  const keys = services.flatMap(({ service }) =>
    Object.keys(project.services[service]?.networks ?? {}),
  );
  const external = [...new Set(keys)].flatMap((key) => {
    const network = project.networks[key];
    return network?.external && !existing.includes(network.name) ? { key, name: network.name } : [];
  });
  if (external.length === 0) return;

  const { networks = [] } = await api.network();
  const details: string[] = [];
  for (const { key, name } of external) {
    const known = networks.find((network) => network.name === name);
    if (known === undefined) {
      details.push(
        `${formatLocation(project.locate(["networks", key]))}: the external network ${name} does not exist`,
        `  hint: deploy the project that defines it, or run flotilla docker network create ${shellWord(name)}`,
      );
    } else if (known.down) {
      const message = `the external network ${name} keeps the restrictions of the project that defines it, which is down`;
      warn({ code: "unknown-network", message: harmless(message) });
    }
  }
  if (details.length === 0) return;
  throw new DeployError("cannot-run", `cannot run project ${project.name} on this cluster`, {
    details,
  });
}
