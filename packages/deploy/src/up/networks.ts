import { recordedNetworks } from "@flotilla/client/docker";
import { harmless } from "@flotilla/client/internal";
import type { DeployContext } from "../context.js";
import type { ReadProject } from "./read-project.js";

/** Every cluster has these. */
const PREDEFINED = ["bridge", "default", "host", "none"];

/** Warns of the external networks of these services that nobody has created. Docker would refuse them. */
export async function warnOfUnknownNetworks(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  { project, services, stored }: Pick<ReadProject, "project" | "services" | "stored">,
): Promise<void> {
  const created = recordedNetworks(stored.names("config"));
  const external = services
    .flatMap(({ service }) => Object.keys(project.services[service]?.networks ?? {}))
    .flatMap((key) => (project.networks[key]?.external ? project.networks[key].name : []))
    .filter((name) => !PREDEFINED.includes(name) && !created.includes(name));
  if (external.length === 0) return;
  const { networks = [] } = await api.network();
  for (const name of new Set(external)) {
    const known = networks.find((network) => network.name === name);
    if (known && !known.down) continue;

    const restrictions = known
      ? "it keeps the restrictions of the project that defines it"
      : "if it was internal or had IPv6, first deploy a project that defines it";
    const message = `the external network ${name} does not exist, and becomes an overlay network; if it had a subnet or was a macvlan, first run flotilla docker network create with those options; ${restrictions}`;
    warn({ code: "unknown-network", message: harmless(message) });
  }
}
