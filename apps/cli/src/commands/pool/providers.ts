import { resolve } from "node:path";
import type { PutPool } from "@flotilla/client";
import { Option } from "commander";
import type { Environment } from "../../global-options.js";

/** The values of a command's options, by their camel-case names. */
export type Flags = Readonly<Record<string, string | string[] | boolean | undefined>>;

/** A provider's part of `flotilla pool create`. */
interface ProviderCommand {
  /** They must have no defaults, so that those of another provider can be refused. */
  options(): Option[];
  /** Turns the provider's own options into settings and credentials. */
  read(flags: Flags, environment: Environment): Promise<Pick<PutPool, "settings" | "credentials">>;
}

/** Returns an option that can be given several times. */
export function repeatable(flags: string, description: string): Option {
  return new Option(flags, `${description}; repeatable`).argParser(
    (value, earlier: string[] | undefined) => [...(earlier ?? []), value],
  );
}

/** Drops the settings that were not given. */
function given(settings: Flags): NonNullable<PutPool["settings"]> {
  return Object.fromEntries(
    Object.entries(settings).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, Array.isArray(value) ? value : String(value)]],
    ),
  );
}

/** The providers, by the value of `--provider`. */
export const PROVIDERS: Readonly<Record<string, ProviderCommand>> = {
  local: {
    options: () => [
      new Option("--cpus <n>", "CPUs that each machine offers to units (default: 1)"),
      new Option("--memory <size>", "memory that each machine offers to units (default: 1G)"),
      new Option("--subnet <cidr>", "private /24 for the machines (default: 10.209.0.0/24)"),
      new Option("--directory <path>", "for the machines' data (default: /var/lib/flotilla-local)"),
      repeatable("--daemon-option <name=value>", "option of each machine's flotillad"),
    ],
    async read({ cpus, memory, subnet, directory, daemonOption }) {
      const path = directory && resolve(String(directory));
      const settings = { cpus, memory, subnet, directory: path, daemonOptions: daemonOption };
      return { settings: given(settings) };
    },
  },
};
