import { parseUnitName } from "@flotilla/units";
import { runnableModel } from "../../../state/placement/cluster-state.js";
import { withContainers } from "../../../state/units/pods.js";
import type { FeatureContext } from "../../feature.js";

/** The `via` of a proxy that Flotilla does not run. */
export const EXTERNAL = "external";

type Source = Pick<FeatureContext, "view" | "models">;

/** Returns the units that `via` names: the instances of `PROJECT/SERVICE` or of a template, or one unit. */
export function proxyUnits(source: Source, via: string): string[] {
  return [...source.view.units.keys()].filter((name) => isProxyUnit(source, via, name)).sort();
}

/** Tells whether a unit's network is the proxy's. That of a pod is shared by its containers. */
export function hostsProxy(source: Source, via: string, unit: string): boolean {
  const model = runnableModel(unit, source.view, source.models);
  if (model === undefined) return false;
  return withContainers(model).some(({ name }) => isProxyUnit(source, via, name.name));
}

function isProxyUnit({ view, models }: Source, via: string, name: string): boolean {
  const stored = view.units.get(name)?.value;
  if (stored === undefined || runnableModel(name, view, models) === undefined) return false;
  if (!via.includes("/")) return name === via || parseUnitName(name).template === via;
  const { compose, isOneOff } = models.get(name, stored);
  return compose !== undefined && !isOneOff && `${compose.project}/${compose.service}` === via;
}
