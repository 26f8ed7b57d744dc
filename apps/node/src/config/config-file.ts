import { basename } from "node:path";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../errors.js";
import { readConfigText } from "./config-text.js";
import { FLEET_STORE, type OnIgnored, readFleetConf } from "./fleet-conf.js";
import { OPTIONS, type OptionName } from "./options.js";

type Settings = Partial<Record<OptionName, string>>;

const FORMATS =
  "the configuration file must be a JSON object of option names and values, or a fleet.conf";
/** A JSON string, which is kept, or a comment. An unclosed one extends to the end of its line or the file. */
const STRING_OR_COMMENT = /"(?:[^"\\\n]|\\.)*"?|(?:\/\/|#).*|\/\*[\s\S]*?(?:\*\/|$)/g;
const STRING_OR_TRAILING_COMMA = /"(?:[^"\\\n]|\\.)*"?|,(?=\s*[}\]])/g;

/**
 * Reads the file of `--config`: a JSON object, which may have comments and trailing commas, or a
 * `fleet.conf`.
 *
 * @throws NodeError `bad-option`
 */
export function readConfigFile(path: string, onIgnored?: OnIgnored): Settings {
  let text: string;
  try {
    text = readConfigText(path);
  } catch (cause) {
    throw new NodeError("bad-option", `${path}: ${messageOf(cause)}`, { hint: FORMATS, cause });
  }
  const json = blank(text, STRING_OR_COMMENT);
  if (json.trimStart().startsWith("{")) return readJson(json, path);
  // A fleet.conf selects an external etcd, so a file must show that it is one.
  const isNamedFleet = /fleet/i.test(basename(path)) && !/\.json$/i.test(path);
  const hasSetting = /^[ \t]*[\w-]+[ \t]*=/m.test(text);
  if (isNamedFleet || hasSetting) {
    return { store: FLEET_STORE, ...readFleetConf(text, path, onIgnored) };
  }
  if (json.trim() === "") {
    const hint =
      "write {} to use the defaults; a fleet.conf without settings must be named fleet.conf";
    throw new NodeError("bad-option", `${path}: the file has no settings`, { hint });
  }
  throw new NodeError("bad-option", `${path}: expected a JSON object`, { hint: FORMATS });
}

/** Replaces the matches that are not strings with spaces, so that positions stay valid. */
function blank(text: string, pattern: RegExp): string {
  return text.replace(pattern, (match) => (match[0] === '"' ? match : match.replace(/./g, " ")));
}

function readJson(text: string, path: string): Settings {
  const settings: Settings = {};
  for (const [key, value] of Object.entries(parseJson(text, path))) {
    if (!Object.hasOwn(OPTIONS, key)) {
      throw new NodeError("bad-option", `${path}: unknown option ${JSON.stringify(key)}`, {
        hint: `valid options: ${Object.keys(OPTIONS).join(", ")}`,
      });
    }
    if (value === null) continue;
    const name = key as OptionName;
    const items: readonly unknown[] = Array.isArray(value) ? value : [value];
    if (items.some((item) => typeof item === "object")) {
      const limit = "a string, number or boolean, or one flat list of them";
      throw new NodeError(
        "bad-option",
        `${path}: ${name} is nested too deeply: the limit is ${limit}`,
        {
          hint: `${name}: ${OPTIONS[name].help}`,
        },
      );
    }
    settings[name] = items.join(",");
  }
  return settings;
}

function parseJson(text: string, path: string): Record<string, unknown> {
  try {
    return JSON.parse(blank(text, STRING_OR_TRAILING_COMMA)) as Record<string, unknown>;
  } catch (cause) {
    const message = messageOf(cause).replace(/\s+/g, " ");
    const position = /at position (\d+)/.exec(message)?.[1];
    const line = position && `:${text.slice(0, Number(position)).split("\n").length}`;
    throw new NodeError("bad-option", `${path}${line ?? ""}: ${message}`, { hint: FORMATS, cause });
  }
}
