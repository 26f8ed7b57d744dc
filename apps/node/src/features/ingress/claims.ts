import { splitPins } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { serviceOfUnitName, unitPrefix } from "@flotilla/internal/compose";
import { type IngressRule, parseUnitFile, parseUnitName } from "@flotilla/units";
import { readIngressRule } from "@flotilla/units/internal";
import { COPY_PIN } from "../../state/units/copy-pin.js";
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

/** An `Ingress=` line as it is written. `start` and `end` are offsets in the file. */
export interface IngressLine {
  readonly start: number;
  readonly end: number;
  /** With their quotes. */
  readonly words: readonly string[];
  /** The rule without the words that are invalid. Undefined if its address is. */
  readonly rule: IngressRule | undefined;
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
    const rules = ingressLines(content).flatMap(({ rule }) => rule ?? []);
    return claimsOf(name, rules, { compose, folder, copyOf, isUnreadable: true });
  }
  const inPod = (model.pod?.containers ?? []).flatMap((one) =>
    claimsIn(one.model.name.name, one.content).map((claim) => ({ ...claim, copyOf })),
  );
  return [...claimsOf(name, model.flotilla.ingress ?? [], { compose, folder, copyOf }), ...inPod];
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

/** Finds the `Ingress=` lines of any file, even of an invalid one, and of a pod's containers. */
export function ingressLines(content: string): IngressLine[] {
  return parseUnitFile(content)
    .assignments.filter(({ section, key }) => /(^|:)X-Flotilla$/.test(section) && key === "Ingress")
    .map(({ start, end, value }) => {
      const words = value.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [];
      const plain = words.map((word) => word.replaceAll('"', "").replaceAll("%%", "%"));
      return { start, end, words, rule: readValidPart(plain) };
    });
}

function readValidPart(words: readonly string[]): IngressRule | undefined {
  const rule = readIngressRule(words);
  if (!("message" in rule)) return rule;
  if (rule.word > 0) return readValidPart(words.filter((_, index) => index !== rule.word));
  // Only the port may be missing.
  const withPort = readIngressRule([words[0] ?? "", "1"]);
  return "message" in withPort ? undefined : withPort;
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
