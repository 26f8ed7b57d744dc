import { basename } from "node:path";
import type { UnitInfo } from "@flotilla/client";
import { unitArgument } from "@flotilla/deploy/internal/units";
import { shellWord } from "@flotilla/internal";
import { compilePattern, parseUnitName, serviceNameOf } from "@flotilla/units";
import { CliError } from "../errors.js";
import type { UnitContext } from "./outcome.js";

/** A parsed argument: an exact unit name, or a matcher for a pattern or a template's instances. */
type Choice =
  | { readonly name: string }
  | { readonly matches: (name: string) => boolean; readonly template?: string };

/**
 * The units selected on a command line: by name, by template (`web@` selects all instances), or by
 * a glob as in systemctl (`web@*`, `*.timer`).
 */
export class Selection {
  readonly #args: readonly string[];
  readonly #choices: readonly Choice[];

  constructor(args: readonly string[]) {
    this.#args = args;
    this.#choices = args.map(choiceOf);
  }

  /** Whether the selection can match units that are created later. */
  get isOpen(): boolean {
    return this.#choices.some((choice) => "matches" in choice);
  }

  /** Whether a unit is selected. */
  has(unit: string): boolean {
    return this.#choices.some((choice) =>
      "name" in choice ? choice.name === unit : choice.matches(unit),
    );
  }

  /** Like {@link has}, but also true for a template whose instances are selected. */
  concerns(unit: string): boolean {
    const isTemplate = this.#choices.some(
      (choice) => "template" in choice && choice.template === unit,
    );
    return isTemplate || this.has(unit);
  }

  /**
   * Returns the named units, whether or not they exist, and the matching ones of `known`, without
   * duplicates.
   */
  among(known: readonly Pick<UnitInfo, "name">[]): string[] {
    const names = this.#choices.flatMap((choice) => {
      if ("name" in choice) return [choice.name];
      return known.map(({ name }) => name).filter(choice.matches);
    });
    return [...new Set(names)];
  }

  /** Returns the error for a selection that matches no unit. */
  nothing(): CliError {
    return new CliError(`no unit matches ${this.#args.join(" ")}`, {
      hint: "flotilla list-unit-files lists the units",
    });
  }
}

function choiceOf(arg: string): Choice {
  if (isPattern(arg)) {
    const matches = patternOf(containerGlob(basename(arg)));
    return { matches: (name) => matches(name) && !parseUnitName(name).isTemplate };
  }
  const { name, isTemplate } = unitArgument(arg).name;
  if (!isTemplate) return { name };
  return { template: name, matches: (unit) => parseUnitName(unit).template === name };
}

function isPattern(arg: string): boolean {
  return /[*?[]/.test(arg);
}

/** `web@*.container` means `web@*.service`. `*.container` must not mean every service. */
function containerGlob(glob: string): string {
  const service = serviceNameOf(glob);
  if (service === glob || /^[^*?[]+@/.test(glob)) return service;
  throw new CliError(`"${glob}" would also match services that are not containers`, {
    hint: "name the units, or the instances of a template, as in 'web@*.container'",
    exitCode: 2,
  });
}

/** Compiles a glob that matches whole unit names. The suffix `.service` is optional. */
function patternOf(glob: string): (name: string) => boolean {
  try {
    const matches = compilePattern(glob.replaceAll("[!", "[^"));
    return (name) => matches(name) || matches(name.replace(/\.service$/, ""));
  } catch (error) {
    throw new CliError(`"${glob}" is not a valid pattern`, { exitCode: 2, cause: error });
  }
}

/** The units that a command's patterns stand for. */
export interface PatternOptions {
  readonly isMeant?: ((unit: UnitInfo) => boolean) | undefined;
  /** The units that are not meant are as the command wants them, so it is enough that a pattern matches those. */
  readonly isLowering?: boolean;
}

/**
 * Expands patterns to the cluster's units that pass `isMeant`, and records a failure for each that has none.
 * `web@` is not expanded, because commands that change units treat it as the template itself.
 */
export async function withoutPatterns(
  { api, failures }: UnitContext,
  args: readonly string[],
  { isMeant = () => true, isLowering = false }: PatternOptions = {},
): Promise<string[]> {
  if (!args.some(isPattern)) return [...args];
  const known = await api.units();
  const meant = known.filter(isMeant);
  const all = args.flatMap((arg) => {
    if (!isPattern(arg)) return [arg];
    const selection = new Selection([arg]);
    const matches = selection.among(known);
    const found = selection.among(meant);
    if (matches.length === 0) failures.push(selection.nothing());
    else if (found.length === 0 && !isLowering) {
      const hint = `start them by name, as in flotilla start ${shellWord(matches[0]!)}`;
      failures.push(new CliError(`none of the units that match ${arg} is started`, { hint }));
    }
    return found;
  });
  return [...new Set(all)];
}
