import type { UnitModel } from "@flotilla/units";
import { readSecretReference, type SecretReference } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { recordOf, referenceOf } from "./usage.js";

/** Tells whether a unit names a secret or config file. */
export function usesSecrets({ flotilla, container }: UnitModel): boolean {
  return (flotilla.secrets ?? flotilla.configs ?? container?.secrets[0]) !== undefined;
}

/** The secrets and config files of a unit. Throws NodeError `bad-unit` if an entry is invalid. */
export function referencesOf(model: UnitModel): SecretReference[] {
  const { flotilla, container, name } = model;
  const entries = {
    secret: [...(container?.secrets ?? []), ...(flotilla.secrets ?? [])],
    config: flotilla.configs ?? [],
  };
  const byTarget = new Map<string, SecretReference>();
  for (const kind of ["secret", "config"] as const) {
    for (const entry of entries[kind]) {
      const read = readSecretReference(kind, entry, container !== undefined);
      if ("message" in read) {
        throw new NodeError("bad-unit", `${name.name}: ${read.message}`, { hint: read.hint });
      }
      const target = `${read.type} ${read.target}`;
      const other = byTarget.get(target);
      if (other !== undefined && (other.kind !== kind || other.name !== read.name)) {
        const both = `${other.kind} ${other.name} and ${kind} ${read.name}`;
        throw new NodeError("bad-unit", `${name.name}: ${both} have the target ${read.target}`, {
          hint: "give one of them another target=",
        });
      }
      byTarget.set(target, read);
    }
  }
  return [...byTarget.values()];
}

/** Pins each secret and config file of a unit to its current version, and refuses a missing one. */
export function secretResolver(view: ClusterView): UnitResolver {
  return async ({ name, model, pins }) => {
    if (!usesSecrets(model)) return {};
    if (model.service === undefined) {
      throw new NodeError("bad-unit", `${name}: only services and containers receive secrets`, {
        hint: "move Secret= and Config= to the service that this unit starts",
      });
    }
    const wanted = referencesOf(model);
    // The secret may have been set a moment ago through another machine.
    if (wanted.some((one) => !view.records[one.kind].has(one.name))) await view.refresh();
    const resolved: Record<string, string> = {};
    for (const one of wanted) {
      const reference = referenceOf(one.kind, one.name);
      const versions = recordOf(view, reference)?.value.versions ?? [];
      const version = versions.find((each) => each === pins[reference]) ?? versions.at(-1);
      if (version === undefined) {
        throw new NodeError("bad-unit", `${name}: ${one.kind} ${one.name} does not exist`, {
          hint: `create it first: flotilla ${one.kind} set ${one.name} FILE`,
        });
      }
      resolved[reference] = version;
      if (one.type === "variables") resolved["variables:secret"] = "required";
    }
    return resolved;
  };
}
