/** Applies a unit's local env files. Those of a container's [Service] only give values to its `${NAME}`. */
import { dirname } from "node:path";
import { parseUnitFile, quoteWord, splitWords } from "@flotilla/units";
import { expandKeyVariables } from "@flotilla/units/internal";
import type { Draft } from "./draft.js";
import { readEnvFiles } from "./env-files.js";
import type { LocalVariables } from "./folder.js";
import type { Sources } from "./sources.js";
import { inheritedVariables } from "./tree/inherited-variables.js";

type Values = ReadonlyMap<string, string>;

const REFERENCE = /\$\$|\$\{(\w+)\}/g;

/** Replaces the variables in a unit's keys, and returns those that its program gets from the folder. */
export function applyVariables(draft: Draft, sources: Sources): LocalVariables {
  const directory = dirname(draft.path);
  const ofService = withInherited(readEnvFiles(draft, "Service", directory), sources);
  const section = draft.quadletSection;
  if (section === undefined) return ofService;

  draft.remove(...ofService.lines);
  expandKeys(draft, section, ofService.values);
  const own = readEnvFiles(draft, section, directory);
  const derived = derivedVariables(draft, ofService.values);
  keepForCommands(draft, ofService.values);
  return { ...own, values: new Map([...own.values, ...derived]) };
}

/** Adds the variables of `environment.d`, which every other source overrides. */
function withInherited(own: LocalVariables, sources: Sources): LocalVariables {
  const { draft, values, lines } = own;
  const inherited = inheritedVariables(draft, values, sources);
  const ofMachine = draft.lines("Service", "EnvironmentFile").find((line) => !lines.includes(line));
  if (ofMachine === undefined) return { ...own, values: new Map([...inherited, ...values]) };

  // A secret would override the machine's file.
  for (const [name, value] of inherited) {
    draft.add("Service", "Environment", quoteWord(`${name}=${value.replaceAll("%", "%%")}`));
    const message = `The value of ${name} is stored in the unit's text, because this file may override it.`;
    draft.warn(ofMachine, "exposed-variable", message, "Set a password in an env file instead.");
  }
  return own;
}

/** A variable may hold a relative path or the name of a file, so this cannot be left to the cluster. */
function expandKeys(draft: Draft, section: string, values: Values): void {
  const lines = draft.lines(section).filter(({ value }) => value.includes("$"));
  // A file of the machine may override any variable, except those of the folder's files.
  const readsMachine = draft.lines("Service", "EnvironmentFile").length > 0;
  if (lines.length === 0 || (readsMachine && values.size === 0)) return;

  const settings = readsMachine ? [] : draft.lines("Service", "Environment");
  const texts = [...lines, ...settings].map(
    (line) => `[${line.section}]\n${line.key}=${line.value}\n`,
  );
  const expanded = expandKeyVariables(parseUnitFile(texts.join("")), Object.fromEntries(values));
  for (const [index, line] of lines.entries()) line.value = expanded.assignments[index]!.value;
}

/** Expands the entries of Environment= that take one of these values. The secret then overrides them. */
function derivedVariables(draft: Draft, values: Values): Values {
  const derived = new Map<string, string>();
  if (values.size === 0) return derived;

  const known = new Map([...Object.entries(draft.model()?.service?.environment ?? {}), ...values]);
  const expand = (text: string): string =>
    draft.expand(text).replaceAll(REFERENCE, (written, name?: string) => {
      return name === undefined ? "$" : (known.get(name) ?? written);
    });
  for (const line of draft.lines("Container", "Environment")) {
    for (const entry of splitWords(line.value, { relaxQuotes: true })) {
      const [name = "", value = `\${${name}}`] = entry.split(/=(.*)/s);
      const isDerived = [...value.matchAll(REFERENCE)].some(([, used]) => values.has(used ?? ""));
      if (isDerived) derived.set(name, expand(value));
      else derived.delete(name);
    }
  }
  return derived;
}

/** The machine expands commands, and does not look into secrets for that. */
function keepForCommands(draft: Draft, values: Values): void {
  const lines = [...draft.lines("Container"), ...draft.lines("Service")];
  for (const line of lines.filter(({ key }) => /^Exec|^Entrypoint$|Cmd$/.test(key))) {
    for (const [, name = ""] of line.value.matchAll(/\$\{?(\w+)/g)) {
      const value = values.get(name);
      if (value === undefined) continue;

      draft.add("Service", "Environment", quoteWord(`${name}=${value}`));
      const message = `The value of ${name} is stored in the unit's text, because a command names it.`;
      draft.warn(line, "exposed-variable", message, "Pass a password with Environment= instead.");
    }
  }
}
