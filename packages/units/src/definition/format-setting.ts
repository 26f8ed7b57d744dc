import { withContainerName } from "@flotilla/internal/compose";
import { composeValue } from "../container/compose-keys.js";
import type { PortMapping, PortRange } from "../quadlet/types.js";
import { quoteWord } from "../values/quote.js";
import type { MountSetting, RouteSetting, Setting, SettingOption } from "./types.js";

/**
 * Returns the key and the value of a setting.
 *
 * @example
 * ```ts
 * formatSetting({ type: "network", name: "shop", options: [] }); // ["Network", "shop"]
 * ```
 */
export function formatSetting(setting: Setting): readonly [key: string, value: string] {
  switch (setting.type) {
    case "description":
      return ["Description", withContainerName(setting.text, setting.containerName)];
    case "mount":
      return [setting.key, setting.key === "Volume" ? volumeValue(setting) : mountValue(setting)];
    case "share":
      return ["Share", composeValue(setting.share)];
    case "config":
      return ["Config", quote([setting.name, ...setting.options.map(optionText)].join(","))];
    case "upload":
      return [setting.key, setting.command];
    case "network": {
      const options = setting.options.map(optionText).join(",");
      return ["Network", options === "" ? setting.name : `${setting.name}:${options}`];
    }
    case "port":
      return ["PublishPort", portValue(setting.mapping)];
    case "route":
      return ["Ingress", routeWords(setting).map(quote).join(" ")];
    case "policy": {
      const words = [setting.source, ...setting.options.map(optionText)];
      return ["VolumePolicy", words.map(quote).join(" ")];
    }
    case "other":
      return [setting.key, setting.value];
  }
}

/** Returns the line of a setting. */
export function settingLine(setting: Setting): string {
  const [key, value] = formatSetting(setting);
  return `${key}=${value}\n`;
}

/** Returns the unquoted words of a route. */
export function routeWords({ host, path, port, options }: RouteSetting): string[] {
  return [host + path, ...(port === undefined ? [] : [port]), ...options.map(optionText)];
}

/** Returns an option as it is written, without quotes. */
export function optionText({ name, value }: SettingOption): string {
  return value === undefined ? name : `${name}=${value}`;
}

function volumeValue({ source, destination, options }: MountSetting): string {
  if (options.length > 0) return `${source ?? ""}:${destination}:${options.map(optionText)}`;
  return source === undefined ? destination : `${source}:${destination}`;
}

function mountValue({ kind, source, destination, options }: MountSetting): string {
  const fields = [
    `type=${kind}`,
    ...(source === undefined ? [] : [`source=${source}`]),
    `destination=${destination}`,
    ...options.map(optionText),
  ];
  const csv = fields.map((text) => (/[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text));
  const word = quote(csv.join(","));
  if (!word.includes("$")) return word;

  // The key refuses anything that looks like a variable.
  const quoted = word.startsWith('"') ? word : `"${word}"`;
  return quoted.replaceAll("$", "\\x24");
}

function portValue({ ip, host, container, protocol }: PortMapping): string {
  const range = ({ first, last }: PortRange): string =>
    first === last ? `${first}` : `${first}-${last}`;
  const address = ip?.includes(":") ? `[${ip}]` : ip;
  const outside = address ? [address, host ? range(host) : ""] : host ? [range(host)] : [];
  return [...outside, range(container)].join(":") + (protocol === "tcp" ? "" : `/${protocol}`);
}

/** Quotes a word that keeps its specifiers. */
function quote(word: string): string {
  return quoteWord(word).replaceAll("%%", "%");
}
