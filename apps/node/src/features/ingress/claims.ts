import { splitPins } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { serviceOfUnitName, unitPrefix } from "@flotilla/internal/compose";
import { type IngressRule, parseUnitName } from "@flotilla/units";
import {
  readDefinition,
  renderDefinition,
  ruleOf,
  settingsIn,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { COPY_PIN } from "../../state/units/copy-pin.js";
import { factsOf } from "../../state/units/definitions.js";
import { withContainers } from "../../state/units/pods.js";
import { type ParsedUnit, parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";

/** One `Ingress=` line of one unit or template. */
export interface Claim {
  readonly unit: string;
  /** The unit's template, or the unit itself if it has none. */
  readonly owner: string;
  readonly rule: IngressRule;
  readonly compose?: ParsedUnit["compose"];
  readonly folder?: string | undefined;
  /** The source project, if the unit belongs to a copy. */
  readonly copyOf?: string | undefined;
  /** This release cannot read the unit's file, so the rule may lack a protection. */
  readonly isUnreadable?: boolean;
}

/** The specifiers whose values differ among instances. */
const BY_INSTANCE = /Ingress.*%[nNiI]/;

/** Returns the claims for some rules of a unit or template. */
export function claimsOf(
  unit: string,
  rules: readonly IngressRule[],
  facts: Pick<Claim, "compose" | "folder" | "copyOf" | "isUnreadable"> = {},
): Claim[] {
  const owner = parseUnitName(unit).template ?? unit;
  return rules.map((rule) => ({ unit, owner, rule, ...facts }));
}

/**
 * Returns the claims in a unit file, including those of a pod's containers. A template claims the
 * routes that all of its instances would have.
 */
export function claimsIn(name: string, content: string, parsed?: ParsedUnit): Claim[] {
  if (!content.includes("Ingress")) return [];
  if (name.includes("@.") && BY_INSTANCE.test(content)) return commonClaims(name, content);
  const { model, compose, folder } = parsed ?? parseUnit(name, content);
  const copyOf = splitPins(content).pins[COPY_PIN];
  if (model === undefined) {
    const rules = settingsIn(readDefinition(name, content), "route").flatMap(
      (route) => ruleOf(route) ?? [],
    );
    return claimsOf(name, rules, { compose, folder, copyOf, isUnreadable: true });
  }
  const inPod = (model.pod?.containers ?? []).flatMap((one) =>
    claimsIn(one.model.name.name, one.content).map((claim) => ({ ...claim, copyOf })),
  );
  return [...claimsOf(name, model.flotilla.ingress ?? [], { compose, folder, copyOf }), ...inPod];
}

/** Like {@link claimsIn}, for the definition of a project's unit. */
export function claimsOfDefinition(definition: UnitDefinition): Claim[] {
  return claimsIn(definition.name, renderDefinition(definition), factsOf(definition));
}

/** Returns the units that some files define, including the containers of pods. */
export function unitsOf(files: readonly NamedFile[]): Set<string> {
  return new Set(
    files.flatMap(({ name, content }) => {
      const model = content.includes("[Pod]") ? parseUnit(name, content).model : undefined;
      return model ? withContainers(model).map((one) => one.name.name) : name;
    }),
  );
}

/** Returns the owners that the claims of these files would have. */
export function ownersOf(files: readonly NamedFile[]): Set<string> {
  return new Set([...unitsOf(files)].map((unit) => parseUnitName(unit).template ?? unit));
}

function commonClaims(template: string, content: string): Claim[] {
  const [first = [], second = []] = ["@1.", "@2."].map((instance) =>
    claimsIn(template.replace("@.", instance), content),
  );
  const others = new Set(second.map(({ rule }) => JSON.stringify(rule)));
  return first
    .filter(({ rule }) => others.has(JSON.stringify(rule)))
    .map((claim) => ({ ...claim, unit: claim.owner }));
}

/** Returns the service whose unit would have this name in a project. That unit need not exist. */
export function serviceNamed(project: string, unit: string): string | undefined {
  if (!unit.startsWith(unitPrefix(project))) return undefined;
  return serviceOfUnitName(project, unit);
}

/** Names a claim's unit in the words of its user. */
export function ownerText(claim: Pick<Claim, "owner" | "compose" | "folder">): string {
  const compose = composeServiceOf(claim);
  return compose ? `service ${compose.service} of project ${compose.project}` : claim.owner;
}
