import { composeServiceOf } from "@flotilla/client/internal/status";
import { type PortClaim, Scheduler } from "@flotilla/scheduler";
import { parseUnitName } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { jobFrom, machineOf } from "../../../state/placement/cluster-state.js";
import type { MachineRecord } from "../../../state/records.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ResolveRequest } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { declaredPorts } from "../../network/index.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { claimsAddress, splitAddress } from "./listen-address.js";

/** The options by which a file chooses its machines. */
const PLACEMENT_RULES: readonly string[] = ["MachineID", "MachineMetadata", "Reserved"];

/** Refuses a unit that publishes a port which ingress has on a machine that the unit may run on. */
export function checkPublishedPorts(
  view: ClusterView,
  routes: ClusterRoutes,
  request: ResolveRequest,
): void {
  const { name, model, content } = request;
  const ports = declaredPorts(view, model);
  if (ports.length === 0) return;
  const taken = takenAddresses(view, routes, request, ports);
  if (taken.size === 0) return;

  const allowed = allowedMachines(view, request);
  const blocked = allowed.filter(({ id }) => taken.has(id));
  const [first] = blocked;
  if (first === undefined) return;
  const service = composeServiceOf(parseUnit(name, content))?.service;
  const subject = service ? `service ${service}` : name;
  const { port } = splitAddress(taken.get(first.id) ?? "");
  if (blocked.length < allowed.length) {
    const message = `${subject}: cannot publish port ${port}: ingress uses it on ${first.name}`;
    throw new NodeError("bad-unit", message, {
      hint: "give it a route or another port, or place it only on machines without ingress",
    });
  }
  throw new NodeError("bad-unit", `${subject}: cannot publish port ${port}: ingress uses it`, {
    hint:
      "give it a route or another port; to free the port, remove all routes that " +
      "flotilla ingress ls lists (the dashboard's with flotilla dashboard unexpose)",
  });
}

/** Returns, by machine ID, an address that Caddy keeps after the change and that the unit newly claims. */
function takenAddresses(
  view: ClusterView,
  routes: ClusterRoutes,
  { name, alongside }: ResolveRequest,
  ports: readonly PortClaim[],
): Map<string, string> {
  const staying = routes
    .claims()
    .filter(({ unit, owner }) => ![unit, owner].some((one) => one === name || alongside?.has(one)))
    .map(({ rule }) => rule);
  const coming = [...(alongside?.values() ?? [])].flatMap((next) => next?.flotilla.ingress ?? []);
  const rules = [...staying, ...coming];
  const taken = new Map<string, string>();
  if (rules.length === 0) return taken;

  const hasTls = rules.some(({ tls }) => tls !== "off");
  const owned = storedPorts(view, name);
  for (const [machine, { value }] of view.records.ingressProxy) {
    if (value.problem?.code === "ingress-port-taken") continue;
    const address = [value.http, ...(hasTls ? [value.https] : [])].find(
      (one) => claimsAddress(ports, one) && !claimsAddress(owned, one),
    );
    if (address !== undefined) taken.set(machine, address);
  }
  return taken;
}

/** Returns the ports in the present file of a unit, or else in that of its template. */
function storedPorts(view: ClusterView, name: string): PortClaim[] {
  const stored = view.units.get(name) ?? view.units.get(parseUnitName(name).template ?? name);
  const model = stored && parseUnit(name, stored.value.content).model;
  return model ? declaredPorts(view, model) : [];
}

/** Returns the machines that are up and that the unit's file does not rule out. */
function allowedMachines(view: ClusterView, { name, content }: ResolveRequest): MachineRecord[] {
  const records = [...view.machines.values()].map(({ value }) => value);
  const replica = name.replace("@.", "@1.");
  const job = jobFrom(replica, "launched", parseUnit(replica, content));
  if (job === undefined) return records;

  const machines = records.map((record) => machineOf(record));
  const verdicts = Scheduler.of({ machines, units: [job] }).explain(replica);
  const excluded = verdicts
    .filter(({ refusals }) => refusals.some(({ option }) => PLACEMENT_RULES.includes(option)))
    .map(({ machine }) => machine);
  return records.filter(({ id }) => !excluded.includes(id));
}
