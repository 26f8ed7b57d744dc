import { isValidUnitName, parseUnitName } from "@flotilla/units";
import type { ClusterView } from "../view/cluster-view.js";

/** The instances of a template, `web@2` before `web@10`. */
export function instancesOf(template: string, view: ClusterView): string[] {
  const order = new Intl.Collator("en", { numeric: true });
  const prefix = template.slice(0, template.indexOf("@") + 1);
  return [...view.units.keys()]
    .filter((name) => name.startsWith(prefix) && name !== template && isValidUnitName(name))
    .filter((name) => parseUnitName(name).template === template)
    .sort(order.compare);
}
