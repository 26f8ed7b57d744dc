import type { LocalSupervisor } from "@flotilla/supervisor";
import type { UnitFiles } from "../host/unit-files.js";
import { unitStatus } from "../host/unit-status.js";
import type { Server } from "./requests-in-progress.js";
import { listeningPorts } from "./tcp-sockets.js";

/** Returns the TCP ports on which a unit accepts clients now. */
export async function serverOf(
  unit: string,
  { supervisor, files }: { readonly supervisor: LocalSupervisor; readonly files: UnitFiles },
): Promise<Server> {
  const { mainPid: pid = 0, address } = unitStatus(supervisor, unit) ?? {};
  const rules = files.hasIngress(unit) ? files.loaded(unit)?.model?.flotilla.ingress : undefined;
  const ingressPorts = rules?.map(({ port }) => port) ?? [];
  if (address !== undefined) return { pid, ports: await listeningPorts(pid), ingressPorts };

  // In the host's network, only the ports of its routes are known to be the unit's own.
  const ofHost = rules === undefined ? [] : await listeningPorts(pid, { withLoopback: true });
  return { pid, ports: ofHost.filter((port) => ingressPorts.includes(port)), ingressPorts };
}
