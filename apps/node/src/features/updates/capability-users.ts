import { isActiveDeployment, MACHINE_FACT_PREFIX } from "@flotilla/client";
import type { ClusterView } from "../../state/cluster-view.js";
import { parseUnit } from "../../state/unit-models.js";
import type { KnownMachine } from "./progress.js";

type Users = (view: ClusterView) => string[];

const named = (what: string, records: ReadonlyMap<string, unknown>): string[] =>
  [...records.keys()].map((name) => `${what} ${name}`);

/**
 * The users of capabilities other than units. A unit's file lists those that it requires. A capability
 * that only commands need, such as `restarts`, has no lasting user.
 */
const OTHER_USERS: Readonly<Record<string, Users>> = {
  alerts: ({ records }) => named("alert receiver", records.alertReceiver),
  backups: ({ records }) => (records.backupSettings.size > 0 ? ["the backup settings"] : []),
  checkpoints: ({ records }) =>
    [...records.checkpoint.values()].map(({ value }) => `a checkpoint of project ${value.project}`),
  deployments: ({ records }) =>
    [...records.deployment].flatMap(([key, { value }]) =>
      isActiveDeployment(value) ? `a deployment of project ${key.split("/")[0]}` : [],
    ),
  "ingress-options": ({ records }) => [
    ...[...records.ingressProxySettings.values()].flatMap(({ value }) =>
      value.trustedProxies?.length ? "the trusted proxies" : [],
    ),
    ...[...records.ingressSettings.values()].flatMap(({ value }) =>
      (value.dns ?? value.eab) ? "the ACME settings" : [],
    ),
  ],
  pools: ({ records }) => named("pool", records.pool),
  "project-copies": ({ records }) =>
    [...records.project].flatMap(([name, { value }]) => (value.copy ? `the copy ${name}` : [])),
  standby: ({ records }) =>
    [...records.volume].flatMap(([name, { value }]) => (value.standby ? `volume ${name}` : [])),
  trust: ({ records }) => [
    ...named("trusted key", records.trustKey),
    ...[...records.trustSettings.values()].flatMap(({ value }) =>
      value.requireSignatures ? "the signature policy" : [],
    ),
  ],
};

/** Names everything that stops working if a machine loses a capability. */
export function usersOf(capability: string, machine: KnownMachine, view: ClusterView): string[] {
  const { worker, capabilities = [] } = machine.record ?? {};
  // A manager may lead, and a proxy serves the routes of all machines.
  const concernsAll =
    !worker || (capability === "ingress-options" && capabilities.includes("ingress"));
  const requirement = `${MACHINE_FACT_PREFIX}${capability}=yes`;
  const units = [...view.units].flatMap(([name, { value }]) => {
    const isHere = concernsAll || view.states.get(name)?.has(machine.id);
    if (!isHere || !value.content.includes(requirement)) return [];
    const { project, service } = parseUnit(name, value.content).compose ?? {};
    return service ? `service ${service} of project ${project}` : name.replace(/@.*\./, "@.");
  });
  return [...new Set([...units, ...(OTHER_USERS[capability]?.(view) ?? [])])].sort();
}
