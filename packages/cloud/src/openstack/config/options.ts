import { ProviderError } from "../../providers/provider-error.js";

/** One setting of a cloud. */
export interface Option {
  readonly value: string;
  /** The variable, or the file and key, for messages. */
  readonly origin: string;
}

/** A cloud's settings by their names in `clouds.yaml`. Those below `auth` have no prefix. */
export type Options = ReadonlyMap<string, Option>;

/** Environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

const ALIASES: ReadonlyMap<string, string> = new Map([
  ["tenant_name", "project_name"],
  ["tenant_id", "project_id"],
  ["user_name", "username"],
  ["endpoint_type", "interface"],
  ["auth_plugin", "auth_type"],
]);

/** Normalizes the names of settings. A current name wins over its older alias. */
export function toOptions(entries: Iterable<readonly [string, Option]>): Options {
  const options = new Map<string, Option>();
  for (const [written, option] of entries) {
    const name = written.replaceAll("-", "_");
    const current = ALIASES.get(name);
    if (option.value === "" || (current !== undefined && options.has(current))) continue;
    options.set(current ?? name, option);
  }
  return options;
}

/** The settings in `OS_*` variables. */
export function environmentOptions(environment: Environment): Options {
  return toOptions(
    Object.entries(environment)
      .filter(([name]) => name.startsWith("OS_"))
      // A shell that sources an openrc file with CRLF line ends keeps the CR.
      .map(([name, value = ""]) => [
        name.slice("OS_".length).toLowerCase(),
        { value: value.replace(/\r$/, ""), origin: name },
      ]),
  );
}

export function invalid(message: string, hint?: string): ProviderError {
  return new ProviderError("invalid", message, { hint });
}
