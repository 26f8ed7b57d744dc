import { messageOf } from "@flotilla/internal";
import { readConfigText } from "../../config/config-text.js";
import { checkFlag } from "../flags/parse.js";
import { UsageError } from "../flags/spec.js";
import { type Flags, setFlag, specOf } from "../flags/specs.js";
import { flagValue } from "./flag-value.js";
import type { FileMap, FileValue } from "./parse-yaml.js";

/** The maps within a file, and the flag that each of their keys stands for. */
const SECTIONS: Readonly<Record<string, (key: string) => string>> = {
  "client-transport-security": (key) => CLIENT_NAMES[key] ?? key,
  "peer-transport-security": (key) => PEER_NAMES[key] ?? `peer-${key}`,
  "socket-options": (key) => `socket-${key}`,
  "discovery-config": (key) => (key.startsWith("discovery-") ? key : `discovery-${key}`),
};
const CLIENT_NAMES: Readonly<Record<string, string>> = {
  "allowed-hostname": "client-cert-allowed-hostname",
  "crl-file": "client-crl-file",
};
const PEER_NAMES: Readonly<Record<string, string>> = {
  "allowed-cn": "peer-cert-allowed-cn",
  "allowed-hostname": "peer-cert-allowed-hostname",
};
/** Flags that mean something on a command line only. */
const COMMAND_FLAGS: ReadonlySet<string> = new Set(["config-file", "version", "help", "h"]);

export interface ConfigFile {
  readonly flags: Flags;
  /** Unknown keys, which etcd ignores too: misspelt, or of another version. */
  readonly passedOver: readonly string[];
  /** Keys that a map has more than once. The last value counts. */
  readonly repeated: readonly string[];
}

/**
 * Converts an etcd configuration file to flags. The file is YAML or JSON, with flag names as keys
 * and TLS settings in nested maps. Throws {@link UsageError}, naming the file and the line or key.
 */
export async function readConfigFile(file: string): Promise<ConfigFile> {
  // A member that is started with flags does not pay for the YAML library.
  const { parseYaml } = await import("./parse-yaml.js");
  try {
    const { settings, repeated } = parseYaml(readConfigText(file));
    const flags: Flags = {};
    const passedOver: string[] = [];
    for (const { key, name, value } of flatten(settings)) {
      const spec = COMMAND_FLAGS.has(name) ? undefined : specOf(name);
      if (spec === undefined) {
        passedOver.push(key);
        continue;
      }
      const given = flagValue(key, value, spec);
      if (given === "") continue;
      if (spec.taken !== "ignored") checkFlag(name, given);
      setFlag(flags, name, given);
    }
    return { flags, passedOver, repeated };
  } catch (error) {
    const why = messageOf(error);
    throw new UsageError(`-config-file ${file}: ${why}`, { cause: error });
  }
}

interface Setting {
  /** The key as messages show it: `peer-transport-security.cert-file`. */
  readonly key: string;
  /** The flag that the key would stand for. */
  readonly name: string;
  readonly value: FileValue;
}

function* flatten(settings: FileMap): Generator<Setting> {
  for (const [key, value] of entries(settings)) {
    const flagOf = Object.hasOwn(SECTIONS, key) ? SECTIONS[key] : undefined;
    if (flagOf === undefined) yield { key, name: key, value };
    else if (value instanceof Map) {
      for (const [inner, one] of entries(value)) {
        yield { key: `${key}.${inner}`, name: flagOf(inner), value: one };
      }
    } else if (value !== "") throw new UsageError(`"${key}" must be a map of settings`);
  }
}

/** etcd matches keys without regard to case. */
function entries(map: FileMap): (readonly [string, FileValue])[] {
  return [...map].map(([key, value]) => [String(key).toLowerCase(), value ?? ""]);
}
