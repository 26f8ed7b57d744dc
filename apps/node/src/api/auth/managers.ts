import { checkServerIdentity, type PeerCertificate } from "node:tls";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** A manager that is up, with the API address that the cluster recorded for it. */
export interface Manager {
  readonly id: string;
  readonly name: string;
  readonly api: string;
}

/** Returns the managers that are registered now. */
export function liveManagers(view: ClusterView): Manager[] {
  return [...view.records.member]
    .filter(
      ([id, { value }]) => value.role === "manager" && !value.removed && view.machines.has(id),
    )
    .map(([id, { value }]) => ({ id, name: value.name, api: value.api }));
}

/** Returns the hint for a request that a worker may not make. */
export function managerHint(view: ClusterView): string {
  const managers = liveManagers(view).map(({ name, api }) => `${name} at ${api}`);
  const which = managers.length === 0 ? "" : ` (${managers.join(", ")})`;
  return `run the command on a manager${which}, or pass --token`;
}

/** Returns a TLS server check that also requires the certificate of this machine ID. */
export function expectMachine(
  machineId: string,
): (host: string, certificate: PeerCertificate) => Error | undefined {
  return (host, certificate) =>
    certificate.subject?.CN === machineId
      ? checkServerIdentity(host, certificate)
      : new Error(`the certificate at ${host} is not that of machine ${machineId}`);
}
