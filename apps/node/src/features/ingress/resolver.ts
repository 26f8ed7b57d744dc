import { INGRESS_UNIT } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/cluster-view.js";
import type { UnitResolver } from "../../state/unit-resolver.js";
import { type ClusterRoutes, claimsOf } from "./cluster-routes.js";
import { buildRoutes } from "./route-table.js";

/** Refuses a unit whose `Ingress=` lines cannot work or contradict another unit's. It pins nothing. */
export function ingressResolver(view: ClusterView, routes: ClusterRoutes): UnitResolver {
  return async ({ name, model, alongside = new Map<string, undefined>() }) => {
    const rules = model.flotilla.ingress;
    if (rules === undefined) return {};
    checkKind(name, model);
    const secrets = rules.flatMap(({ secrets }) => (secrets ? [secrets.cert, secrets.key] : []));
    const missing = (): string | undefined => secrets.find((one) => !view.records.secret.has(one));
    const conflict = () => {
      const staying = routes.claims().filter(({ owner }) => !alongside.has(owner));
      const coming = [...alongside].flatMap(([unit, next]) =>
        claimsOf(unit, next?.flotilla.ingress ?? []),
      );
      const others = [...staying, ...coming].filter(
        ({ unit, owner }) => unit !== name && owner !== name,
      );
      const { conflicts } = buildRoutes([...others, ...claimsOf(name, rules)]);
      return conflicts.find(({ claim }) => claim.unit === name);
    };
    if (missing() === undefined && conflict() === undefined) return {};
    // The cause may have been fixed a moment ago through another machine.
    await view.refresh();
    const secret = missing();
    if (secret !== undefined) {
      throw new NodeError("bad-unit", `${name}: secret ${secret} does not exist`, {
        hint: `create it first: flotilla secret set ${secret} FILE`,
      });
    }
    const found = conflict();
    if (found === undefined) return {};
    throw new NodeError("bad-unit", `${name}: Ingress= ${found.message}`, { hint: found.hint });
  };
}

function checkKind(name: string, { service, socket, container }: UnitModel): void {
  if ((service ?? socket) === undefined || name === INGRESS_UNIT) {
    throw new NodeError("bad-unit", `${name}: this unit cannot have Ingress=`, {
      hint: "move Ingress= to the service, container or socket that listens on the port",
    });
  }
  if (container?.network === "none") {
    throw new NodeError(
      "bad-unit",
      `${name}: Ingress= cannot reach a container without a network`,
      {
        hint: "remove Network=none",
      },
    );
  }
}
