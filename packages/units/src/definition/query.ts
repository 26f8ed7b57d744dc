// Reads the settings of a definition.

import { withoutManagedKeys } from "../container/managed-keys.js";
import { serviceNameOf } from "../container/names.js";
import { isReadOnly } from "../container/read.js";
import { readVolumePolicy, type VolumePolicy } from "../keys/volume-policy-key.js";
import { type IngressRule, readValidIngressRule } from "../values/ingress-rule.js";
import { asSubmitted, trimmed } from "./edit.js";
import { optionText, routeWords } from "./format-setting.js";
import { renderDefinition } from "./text.js";
import type {
  MountSetting,
  PolicySetting,
  RouteSetting,
  Setting,
  SettingOption,
  UnitDefinition,
} from "./types.js";

/**
 * Returns the settings of a type, in order. Those of a pod include its containers'.
 *
 * @example
 * ```ts
 * const web = readDefinition("web.service", "[Container]\nVolume=data:/data\n");
 * settingsIn(web, "mount")[0]?.source; // "data"
 * ```
 */
export function settingsIn<Type extends Setting["type"]>(
  { sections }: Pick<UnitDefinition, "sections">,
  type: Type,
): Extract<Setting, { type: Type }>[] {
  return sections
    .flatMap(({ entries }) => entries.map(({ setting }) => setting))
    .filter((setting): setting is Extract<Setting, { type: Type }> => setting?.type === type);
}

/**
 * Returns the values of a key that has no fields. Those of a pod do not include its containers'.
 *
 * @example
 * ```ts
 * valuesIn(readDefinition("a.service", "[Service]\nNice=1\n"), "Service", "Nice"); // ["1"]
 * ```
 */
export function valuesIn(definition: UnitDefinition, section: string, key: string): string[] {
  const sections = definition.sections.filter(
    (place) => place.section === section && place.container === undefined,
  );
  return settingsIn({ sections }, "other").flatMap((other) =>
    other.key === key ? other.value : [],
  );
}

/**
 * Returns the Compose service that a definition belongs to, if any.
 *
 * @example
 * ```ts
 * serviceIn(readDefinition("shop-web@.service", "[X-Compose]\nService=web\n")); // "web"
 * ```
 */
export function serviceIn(definition: UnitDefinition): string | undefined {
  return valuesIn(definition, "X-Compose", "Service").at(-1);
}

/**
 * Returns the definitions of a pod's containers, by their files' names. They have no pins.
 *
 * @example
 * ```ts
 * containersIn(readDefinition("web-pod.service", "[Pod]\n")).size; // 0
 * ```
 */
export function containersIn({ sections }: UnitDefinition): Map<string, UnitDefinition> {
  const containers = new Map<string, UnitDefinition>();
  for (const [file, own] of Map.groupBy(sections, ({ container }) => container)) {
    if (file === undefined) continue;
    const plain = own.map(({ section, entries }) => ({ section, entries }));
    containers.set(file, { name: serviceNameOf(file), sections: trimmed(plain), pins: {} });
  }
  return containers;
}

/**
 * Tells whether two definitions differ at most in their pins and in how their containers are managed:
 * in routes, volume policies and automatic updates.
 *
 * @example
 * ```ts
 * const routed = readDefinition("a.service", "[X-Flotilla]\nIngress=example.com 80\n");
 * isSameContainer(routed, readDefinition("a.service", "")); // true
 * ```
 */
export function isSameContainer(a: UnitDefinition, b: UnitDefinition): boolean {
  const containerOf = (definition: UnitDefinition): string =>
    withoutManagedKeys(renderDefinition(asSubmitted(definition)));
  return containerOf(a) === containerOf(b);
}

/**
 * Returns the value of an option. The last one of a name applies.
 *
 * @example
 * ```ts
 * optionIn([{ name: "subpath", value: "db" }], "subpath"); // "db"
 * ```
 */
export function optionIn(options: readonly SettingOption[], name: string): string | undefined {
  return options.findLast((option) => option.name === name)?.value;
}

/**
 * Returns the text that a value without specifiers stands for.
 *
 * @example
 * ```ts
 * unescaped("/srv/50%%"); // "/srv/50%"
 * ```
 */
export function unescaped(value: string): string {
  return value.replaceAll("%%", "%");
}

/**
 * Returns the volume or path that a mount or a policy names, as a unit's model has it.
 *
 * @example
 * ```ts
 * sourceOf({ source: "data.volume" }); // "data"
 * ```
 */
export function sourceOf({ source = "" }: Pick<MountSetting, "source">): string {
  return unescaped(/^[/%]/.test(source) ? source : source.replace(/\.volume$/, ""));
}

/**
 * Tells whether a mount is read-only.
 *
 * @example
 * ```ts
 * isReadOnlyMount({ key: "Volume", options: [{ name: "ro" }] }); // true
 * ```
 */
export function isReadOnlyMount({ key, options }: Pick<MountSetting, "key" | "options">): boolean {
  if (key === "Volume") return options.some((option) => optionText(option) === "ro");
  const flags = options.map(({ name, value }) => [name, value ?? true]);
  return isReadOnly({ options: Object.fromEntries(flags) });
}

/**
 * Returns the rule of a route. It leaves out invalid options, and is undefined for an invalid address.
 *
 * @example
 * ```ts
 * ruleOf({ type: "route", host: "A.example", path: "", port: "80", options: [] })?.host; // "a.example"
 * ```
 */
export function ruleOf(route: RouteSetting): IngressRule | undefined {
  return readValidIngressRule(routeWords(route).map(unescaped));
}

/**
 * Returns the meaning of a policy, or undefined if it is invalid.
 *
 * @example
 * ```ts
 * policyOf({ type: "policy", source: "data", options: [] })?.snapshots; // false
 * ```
 */
export function policyOf({ source, options }: PolicySetting): VolumePolicy | undefined {
  return readVolumePolicy([source, ...options.map(optionText)].map(unescaped));
}
