/**
 * A route that moves between two services stays with the first until the second is ready. If the second
 * fails, the first is skipped, and goes on serving.
 */
import type { UnitModel } from "@flotilla/units";
import { inDependencyOrder, type ProjectState } from "./project-state.js";
import type { Regrouping } from "./regrouping.js";
import type { ServiceChange } from "./service-change.js";
import type { StartOrder } from "./start-order.js";
import { dependenciesOf, type Member, serviceNames, type Wanted } from "./wanted.js";

/** A service's change, and the services that must be ready before it gives its routes to them. */
export interface OrderedChange {
  readonly change: ServiceChange;
  readonly takers: readonly Member[];
}

/**
 * Sorts changes so that each comes after its dependencies and its takers. Only a change in place has takers:
 * new containers might free something that a taker needs, such as a port. A taker that depends on the
 * service cannot come first either.
 */
export function withTakersFirst(
  changes: readonly ServiceChange[],
  regrouping: Regrouping,
  order: StartOrder,
  state: ProjectState,
): OrderedChange[] {
  const services = changes.map(({ wanted }) => wanted);
  const takers = new Map<Wanted, Member[]>();
  const needs = (wanted: Wanted): Wanted[] => [
    ...dependenciesOf(wanted.model, services),
    ...regrouping.prerequisitesOf(wanted),
    ...order.predecessorsOf(wanted),
    ...services.filter(({ members }) => members.some((one) => takers.get(wanted)?.includes(one))),
  ];
  const waitsFor = (wanted: Wanted, other: Wanted): boolean => {
    // The loop also visits the services that it adds.
    const reached = new Set([wanted]);
    for (const each of reached) for (const needed of needs(each)) reached.add(needed);
    return reached.has(other);
  };

  for (const { wanted: giver } of changes.filter(({ plan }) => plan.inPlace)) {
    const dropped = droppedRoutes(giver, state);
    const takesRoute = ({ model }: Member): boolean =>
      routesOf(model).some((route) => dropped.includes(route));
    const members = services
      .filter((service) => service.members.some(takesRoute) && !waitsFor(service, giver))
      .flatMap((service) => service.members.filter(takesRoute));
    takers.set(giver, members);
  }

  return inDependencyOrder(services, needs).map((wanted) => ({
    change: changes[services.indexOf(wanted)]!,
    takers: takers.get(wanted) ?? [],
  }));
}

/** Returns the routes that a service has now, and that its new file lacks. */
function droppedRoutes(wanted: Wanted, { units }: ProjectState): string[] {
  const names = serviceNames([wanted]);
  const kept = wanted.members.flatMap(({ model }) => routesOf(model));
  return units
    .filter(({ service }) => names.includes(service))
    .flatMap(({ model }) => routesOf(model))
    .filter((route) => !kept.includes(route));
}

function routesOf(model: UnitModel | undefined): string[] {
  return (model?.flotilla.ingress ?? []).map(({ host, path }) => host + path.toLowerCase());
}
