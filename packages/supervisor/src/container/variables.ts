import { readFile } from "node:fs/promises";
import { type ContainerSection, type ServiceSection, splitWords } from "@flotilla/units";
import type { ImageRunConfig } from "../preparation/hook.js";
import {
  fileVariables,
  isMissingMachineFile,
  MACHINE_ENVIRONMENT_FILE,
} from "../service/environment.js";

/** Environment variables by name. */
export type Variables = Readonly<Record<string, string>>;

/** The variables of a container unit, without those that hooks provide. */
export interface ContainerVariables {
  /** The container's environment. */
  readonly environment: Variables;
  /** The values for `${NAME}` in commands: those of [Service], then the container's. */
  readonly known: Variables;
}

/** Layers the image's variables, EnvironmentFile= and Environment=. Rejects if a file cannot be read. */
export async function containerVariables(
  service: ServiceSection,
  container: ContainerSection,
  config: ImageRunConfig,
  machine?: Variables,
): Promise<ContainerVariables> {
  const host = { ...machine, ...service.environment, ...(await fileVariables(service, machine)) };
  const environment: Record<string, string> = {};
  const set = (name: string, value = lookUp(host, name)): void => {
    if (value !== undefined) environment[name] = value;
  };
  for (const entry of config.Env ?? []) if (entry.indexOf("=") > 0) set(...split(entry));
  for (const path of container.environmentFiles) {
    if (path === MACHINE_ENVIRONMENT_FILE) Object.assign(environment, machine);
    for (const line of await readLines(path, machine)) set(...split(line));
  }
  const inherited = { ...environment, ...host };
  for (const [name, value] of Object.entries(container.environment)) {
    set(name, value === undefined ? undefined : expandText(value, inherited));
  }
  return { environment, known: { ...environment, ...host } };
}

/**
 * Replaces variables in a command as systemd does, except that an unknown `${NAME}` is left for a
 * shell in the container.
 */
export function expandWords(words: readonly string[], known: Variables): readonly string[] {
  return words.flatMap((word) =>
    /^\$[A-Za-z_]\w*$/.test(word)
      ? splitWords(lookUp(known, word.slice(1)) ?? "", { unescape: false, relaxQuotes: true })
      : expandText(word, known),
  );
}

function expandText(text: string, known: Variables): string {
  return text.replace(/\$\$|\$\{(\w+)\}/g, (whole, name: string | undefined) =>
    name === undefined ? "$" : (lookUp(known, name) ?? whole),
  );
}

function lookUp(variables: Variables, name: string): string | undefined {
  return Object.hasOwn(variables, name) ? variables[name] : undefined;
}

function split(entry: string): [name: string, value: string | undefined] {
  const at = entry.indexOf("=");
  return at === -1 ? [entry.trimEnd(), undefined] : [entry.slice(0, at), entry.slice(at + 1)];
}

/** Podman's and Docker's format: one assignment per line, and quotes are part of the value. */
async function readLines(path: string, machine: Variables | undefined): Promise<readonly string[]> {
  const text = await readFile(path, "utf8").catch((error: Error) => {
    if (machine && isMissingMachineFile(path, error)) return "";
    throw new Error(`Failed to load environment file ${path}: ${error.message}`, { cause: error });
  });
  // trimStart() also removes a byte order mark.
  const lines = text.split(/\r?\n/).map((line) => line.trimStart());
  return lines.filter((line) => /^[^#=]/.test(line));
}
