import { composeServiceOf } from "@flotilla/client/internal/status";
import { parseUnitName } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ResolveRequest } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { declaredPorts } from "../../network/index.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { routeName } from "../route-table.js";
import type { FindObstacle } from "./cluster-check.js";
import { claimsAddress } from "./listen-address.js";
import { ownerProblem, type PortOwner } from "./port-owners.js";

/** Refuses a new route if every machine that could serve it has another server on its ports. */
export async function checkNewRoutes(
  view: ClusterView,
  routes: ClusterRoutes,
  findObstacle: FindObstacle,
  request: ResolveRequest,
): Promise<void> {
  const { name, model, content, project } = request;
  const declared = new Set(routes.claims().map(({ rule }) => routeName(rule)));
  const added = (model.flotilla.ingress ?? []).filter((rule) => !declared.has(routeName(rule)));
  const [first] = added;
  if (first === undefined) return;

  const obstacle = await findObstacle({ needsTls: added.some(({ tls }) => tls !== "off") });
  if (obstacle === undefined) return;
  if ("owner" in obstacle && givesUpPort(view, obstacle.owner, request)) return;

  const { message, hint } =
    "owner" in obstacle ? ownerProblem(obstacle.owner, undefined) : obstacle.problem;
  const service = composeServiceOf(parseUnit(name, content))?.service;
  const subject = service ? `service ${service}` : name;
  throw new NodeError("bad-unit", `${subject}: cannot serve ${routeName(first)}: ${message}`, {
    // The hint names services that a limited caller may not know.
    hint: project === undefined ? hint : "ask an admin to free that port for ingress",
  });
}

/** Tells whether the same request removes the owner or its port, as when ingress replaces a project's proxy. */
function givesUpPort(
  view: ClusterView,
  { unit, address }: PortOwner,
  { name, model, alongside }: ResolveRequest,
): boolean {
  if (unit === undefined) return false;
  const next = new Map([...(alongside ?? []), [name, model]]);
  const changed = [unit, parseUnitName(unit).template ?? unit].find((one) => next.has(one));
  if (changed === undefined) return false;
  const nextModel = next.get(changed);
  return nextModel === undefined || !claimsAddress(declaredPorts(view, nextModel), address);
}
