import { closest } from "@flotilla/units/internal";
import { type ConfigSources, environmentName, unknownVariables } from "./load-config.js";
import { type Config, OPTIONS, type OptionName } from "./options.js";

/** A `FLOTILLA_*` variable that sets nothing. */
export interface MisspeltVariable {
  readonly name: string;
  /** The variable that was probably meant. */
  readonly suggestion?: string;
}

const PREFIX = "FLOTILLA_";
/** The options that make the store's client port ask for certificates. */
const CLIENT_TLS: readonly OptionName[] = ["cert-file", "key-file", "trusted-ca-file"];

/** Returns the unknown variables, each with the closest known one. */
export function misspeltVariables(environment: ConfigSources["environment"]): MisspeltVariable[] {
  const known = Object.keys(OPTIONS).map((name) => environmentName(name).slice(PREFIX.length));
  return unknownVariables(environment).map((name) => {
    const match = closest(name.slice(PREFIX.length), known);
    return match === undefined ? { name } : { name, suggestion: PREFIX + match };
  });
}

/** Whether a variable that should have secured the store's client port has no effect. */
export function missesClientTls(config: Config, variables: readonly MisspeltVariable[]): boolean {
  const unset = CLIENT_TLS.filter((option) => config[option] === "").map(environmentName);
  return variables.some(({ suggestion }) => unset.includes(suggestion ?? ""));
}
