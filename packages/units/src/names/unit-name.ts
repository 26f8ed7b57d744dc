import { UnitsError } from "../errors.js";
import { UNIT_TYPES, type UnitName, type UnitType } from "../types.js";

/** systemd's UNIT_NAME_MAX: a name must be shorter than 256 bytes. */
export const UNIT_NAME_LENGTH_MAX = 255;

const ENDINGS: readonly (readonly [string, UnitType])[] = UNIT_TYPES.map((type) => [
  `.${type}`,
  type,
]);
const TYPE_HINT = `It must end in one of .${UNIT_TYPES.join(" .")}, in lower case.`;

/** Types whose units may be templates; systemd allows none for the others. */
const TEMPLATE_TYPES: ReadonlySet<UnitType> = new Set<UnitType>([
  "service",
  "socket",
  "target",
  "timer",
  "path",
]);

/**
 * Parses a unit name by the rules of systemd.unit(5). The instance runs from the first `@` to the
 * last `.`, so `foo@bar@baz.service` has the instance `bar@baz`.
 *
 * @throws UnitsError "invalid-name", with a hint.
 *
 * @example
 * ```ts
 * parseUnitName("web@8080.service").template; // "web@.service"
 * ```
 */
export function parseUnitName(name: string): UnitName {
  const parsed = readUnitName(name);
  if ("problem" in parsed) {
    const message = `${JSON.stringify(name)} is not a unit name: ${parsed.problem}.`;
    throw new UnitsError("invalid-name", message, { hint: parsed.hint });
  }
  return parsed;
}

/**
 * True for what `parseUnitName` accepts.
 *
 * @example
 * ```ts
 * isValidUnitName("web"); // false
 * ```
 */
export function isValidUnitName(name: string): boolean {
  return !("problem" in readUnitName(name));
}

/** Like `parseUnitName`, but returns undefined for an invalid name. */
export function tryParseUnitName(name: string): UnitName | undefined {
  const parsed = readUnitName(name);
  return "problem" in parsed ? undefined : parsed;
}

/**
 * Returns the name of a template's instance: `instanceName("web@.service", "a")` is
 * `web@a.service`.
 *
 * @throws UnitsError "invalid-name" if `template` is not a template or the instance is invalid.
 * Escape the instance with `escapeUnitName` first.
 *
 * @example
 * ```ts
 * instanceName("web@.service", "a"); // "web@a.service"
 * ```
 */
export function instanceName(template: string, instance: string): string {
  const parsed = parseUnitName(template);
  if (!parsed.isTemplate) {
    const hint = "A template has @ before its type, as in web@.service.";
    throw new UnitsError("invalid-name", `${JSON.stringify(template)} is not a template.`, {
      hint,
    });
  }
  if (instance === "") {
    throw new UnitsError("invalid-name", `An instance of ${template} needs a name.`, {
      hint: `Name it as in ${parsed.prefix}@1.${parsed.type}.`,
    });
  }
  return parseUnitName(`${parsed.prefix}@${instance}.${parsed.type}`).name;
}

interface Problem {
  readonly problem: string;
  readonly hint: string;
}

const ALLOWED = new Uint8Array(128);
for (let code = 0; code < 128; code++) {
  if (/[A-Za-z0-9:_.\\@-]/.test(String.fromCharCode(code))) ALLOWED[code] = 1;
}

function hasNameCharacters(name: string): boolean {
  for (let at = 0; at < name.length; at++) if (ALLOWED[name.charCodeAt(at)] !== 1) return false;
  return true;
}

function readUnitName(name: string): UnitName | Problem {
  if (name === "") return { problem: "it is empty", hint: "Names look like web.service." };
  if (name.length > UNIT_NAME_LENGTH_MAX) {
    const problem = `it has ${name.length} characters`;
    return { problem, hint: `At most ${UNIT_NAME_LENGTH_MAX} are allowed.` };
  }
  if (!hasNameCharacters(name)) {
    const bad = /[^A-Za-z0-9:_.\\@-]/.exec(name)?.[0];
    const problem = `${JSON.stringify(bad)} is not allowed in it`;
    const hint = "Letters, digits and : _ . \\ @ - are allowed; escape others with systemd-escape.";
    return { problem, hint };
  }
  const [ending, type] = ENDINGS.find(([one]) => name.endsWith(one)) ?? [];
  if (type === undefined) {
    const dot = name.lastIndexOf(".");
    const given = JSON.stringify(name.slice(dot + 1));
    const problem = dot === -1 ? "its type suffix is missing" : `${given} is not a unit type`;
    return { problem, hint: TYPE_HINT };
  }
  const dot = name.length - ending!.length;
  const at = name.indexOf("@");
  if (dot === 0 || at === 0) {
    return { problem: "the name before its type suffix or @ is empty", hint: "Begin with a name." };
  }
  return assemble(name, dot, at !== -1 && at < dot ? at : -1, type);
}

function assemble(name: string, dot: number, at: number, type: UnitType): UnitName | Problem {
  if (at === -1) {
    return { name, prefix: name.slice(0, dot), type, isTemplate: false, isInstance: false };
  }
  const prefix = name.slice(0, at);
  const instance = name.slice(at + 1, dot);
  if (instance === "") {
    return { name, prefix, type, instance, isTemplate: true, isInstance: false };
  }
  return {
    name,
    prefix,
    type,
    instance,
    isTemplate: false,
    isInstance: true,
    template: `${prefix}@.${type}`,
  };
}

/**
 * Checks whether a unit type supports templates.
 *
 * @example
 * ```ts
 * canBeTemplate("service"); // true
 * ```
 */
export function canBeTemplate(type: UnitType): boolean {
  return TEMPLATE_TYPES.has(type);
}
