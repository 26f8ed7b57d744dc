import * as v from "valibot";
import { NodeError } from "../errors.js";
import { readConfigFile } from "./config-file.js";
import { FLEET_STORE, type OnIgnored, readFleetEnvironment } from "./fleet-conf.js";
import { type Config, OPTIONS, type OptionName } from "./options.js";

export interface ConfigSources {
  /** Command line values by option name. */
  readonly flags: Readonly<Record<string, string>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The path of a JSON file of options, or of a fleet.conf. */
  readonly file?: string;
  /** Values that replace the built-in defaults. */
  readonly defaults?: Readonly<Record<string, string>>;
  /** Whether the store is that of the cluster's managers. By default, only an embedded one is. */
  readonly hasManagersStore?: boolean;
  /** Called for each fleet setting that is present but has no effect. */
  readonly onIgnored?: OnIgnored;
}

const names = Object.keys(OPTIONS) as OptionName[];

/** The variable of an option: `data-dir` → `FLOTILLA_DATA_DIR`. */
export function environmentName(option: string): string {
  return `FLOTILLA_${option.toUpperCase().replaceAll("-", "_")}`;
}

/** Variables of the `flotilla` CLI, which may be set in the same shell. */
const OF_COMMAND_LINE: ReadonlySet<string> = new Set(
  "endpoint context token ca-file tunnel request-timeout ssh-username ssh-timeout known-hosts-file strict-host-key-checking debug wait"
    .split(" ")
    .map(environmentName),
);

/** Returns the `FLOTILLA_` variables that match no option. They are probably misspelt. */
export function unknownVariables(environment: ConfigSources["environment"]): readonly string[] {
  const known = new Set(names.map(environmentName));
  return Object.keys(environment).filter(
    (name) => name.startsWith("FLOTILLA_") && !known.has(name) && !OF_COMMAND_LINE.has(name),
  );
}

/** Options that apply only to a machine with an embedded store. */
const OF_MEMBERS: readonly OptionName[] = ["initial-cluster", "discovery", "join"];

/**
 * An election in etcd takes up to 2 s by default, and twice that after a split vote. Units with
 * WhenCutOff=stop are stopped after two thirds of the TTL without a heartbeat.
 */
const EXTERNAL_STORE_DEFAULTS = { "machine-ttl": "10" } as const;

/** Merges flags, environment, file and defaults, in that priority. Throws NodeError `bad-option`. */
export function loadConfig(sources: ConfigSources): Config {
  const file: Partial<Record<OptionName, string>> = {
    ...(sources.file === undefined ? {} : readConfigFile(sources.file, sources.onIgnored)),
    ...readFleetEnvironment(sources.environment, sources.onIgnored),
  };
  const { flags, environment } = sources;
  const isMember = OF_MEMBERS.some(
    (name) => flags[name] !== undefined || environment[environmentName(name)] !== undefined,
  );
  if (isMember && file.store === FLEET_STORE) delete file.store;
  const isExternal = choose("store", sources, file)[0] !== "embedded";
  const hasOwnStore = sources.hasManagersStore ?? !isExternal;
  const ttl =
    flags["machine-ttl"] ??
    environment[environmentName("machine-ttl")] ??
    file["machine-ttl"] ??
    sources.defaults?.["machine-ttl"];
  const defaults = {
    ...(!hasOwnStore && EXTERNAL_STORE_DEFAULTS),
    ...(ttl !== undefined && { "machine-ttl-max": ttl }),
    ...sources.defaults,
  };
  const config: Record<string, unknown> = {};
  for (const name of names) {
    const [text, place] = choose(name, { ...sources, defaults }, file);
    const parsed = v.safeParse(OPTIONS[name].schema, text);
    if (!parsed.success) {
      const { message } = parsed.issues[0];
      // A message about a list already quotes the invalid item.
      const what = message.startsWith('"') ? message : `"${text}" ${message}`;
      throw new NodeError("bad-option", `${place}: ${what}`, {
        hint: `${name}: ${OPTIONS[name].help}`,
      });
    }
    config[name] = parsed.output;
  }
  return config as Config;
}

function choose(
  name: OptionName,
  { flags, environment, file: path, defaults }: ConfigSources,
  file: Readonly<Partial<Record<OptionName, string>>>,
): [text: string, place: string] {
  const fromEnvironment = environment[environmentName(name)];
  if (flags[name] !== undefined) return [flags[name], `--${name}`];
  if (fromEnvironment !== undefined) return [fromEnvironment, environmentName(name)];
  if (file[name] !== undefined) return [file[name], `${path ?? "FLEET_…"}: ${name}`];
  return [defaults?.[name] ?? OPTIONS[name].default, `--${name}`];
}
