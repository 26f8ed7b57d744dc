import { UnitsError } from "../errors.js";
import { unescapeUnitName } from "../names/escape.js";
import type { MachineSpecifiers, UnitName } from "../types.js";

/**
 * Cgroup path specifiers. They are no longer documented, but systemd 252 expands them and warns.
 */
export const OLD_SPECIFIERS = "crR";

/** Every specifier that systemd 252 knows in unit files (systemd.unit(5), "Specifiers"). */
const KNOWN = `aAbBCdEfgGhHiIjJlLmMnNopPqsStTuUvVwWyY${OLD_SPECIFIERS}`;

/** The specifiers allowed in unit names, and therefore in dependencies. */
export const NAME_SPECIFIERS = "abABgGHijlmMnNopquUvwW";

/** The result of an expansion. Specifiers that could not be expanded stay in the text. */
export interface Expansion {
  readonly text: string;
  /** Specifiers that do not exist or are not allowed here, as `%x`: systemd refuses the value. */
  readonly unknown: readonly string[];
  /** Valid specifiers for which no value was given. */
  readonly unresolved: readonly string[];
  /** Specifiers whose value cannot be computed, such as `%I` of a name that cannot be unescaped. */
  readonly failed: readonly string[];
}

/**
 * Replaces the specifiers in a text: those of the name (`%n %N %p %P %i %I %j %J %f`) from `name`,
 * the machine's from `machine` (by letter: `{ H: "host1" }`), `%%` by `%`.
 *
 * @param allowed - the allowed specifier letters; all by default.
 *
 * @example
 * ```ts
 * expandSpecifiers("808%i", parseUnitName("web@1.service")).text; // "8081"
 * ```
 */
export function expandSpecifiers(
  text: string,
  name: UnitName,
  machine: MachineSpecifiers = {},
  allowed: string = KNOWN,
): Expansion {
  const unknown: string[] = [];
  const unresolved: string[] = [];
  const failed: string[] = [];
  let expanded = "";
  let from = 0;
  for (let at = text.indexOf("%"); at !== -1; at = text.indexOf("%", from)) {
    const letter = text.charAt(at + 1);
    // A lone % at the end stands for itself.
    if (letter === "") break;
    const value =
      letter === "%"
        ? "%"
        : replacement(letter, { name, machine, allowed, unknown, unresolved, failed });
    expanded += text.slice(from, at) + (value ?? `%${letter}`);
    from = at + 2;
  }
  return { text: expanded + text.slice(from), unknown, unresolved, failed };
}

interface Expanding extends Omit<Expansion, "text"> {
  readonly name: UnitName;
  readonly machine: MachineSpecifiers;
  readonly allowed: string;
  readonly unknown: string[];
  readonly unresolved: string[];
  readonly failed: string[];
}

/**
 * Returns a specifier's value, or undefined to keep it unexpanded. Problems are added to the lists.
 */
function replacement(letter: string, expanding: Expanding): string | undefined {
  const { name, machine, allowed, unknown, unresolved, failed } = expanding;
  if (!allowed.includes(letter)) {
    if (/[A-Za-z0-9]/.test(letter)) unknown.push(`%${letter}`);
    return undefined;
  }
  try {
    const value = fromName(letter, name) ?? machine[letter];
    if (value === undefined) unresolved.push(`%${letter}`);
    return value;
  } catch (error) {
    if (!UnitsError.is(error)) throw error;
    failed.push(`%${letter}`);
    return undefined;
  }
}

function fromName(letter: string, unit: UnitName): string | undefined {
  const instance = unit.instance ?? "";
  switch (letter) {
    case "n":
      return unit.name;
    case "N":
      return unit.name.slice(0, -(unit.type.length + 1));
    case "p":
      return unit.prefix;
    case "P":
      return unescapeUnitName(unit.prefix);
    case "i":
      return instance;
    case "I":
      return unescapeUnitName(instance);
    case "j":
      return lastComponent(unit.prefix);
    case "J":
      return unescapeUnitName(lastComponent(unit.prefix));
    case "f":
      return asPath(unit);
    default:
      return undefined;
  }
}

function lastComponent(prefix: string): string {
  return prefix.slice(prefix.lastIndexOf("-") + 1);
}

/** `%f`: the instance, or else the prefix, unescaped as a path. */
function asPath(unit: UnitName): string {
  return unescapeUnitName(unit.instance || unit.prefix, { path: true });
}
