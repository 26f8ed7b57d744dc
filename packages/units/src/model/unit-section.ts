import { aliasList, documentation, installList, unitList } from "../keys/list-types.js";
import { mountedPaths } from "../keys/path-list-types.js";
import { boolean, text, timeSpan, unsigned } from "../keys/scalar-types.js";
import { findKey } from "../keys/sections.js";
import type { condition } from "../keys/word-types.js";
import type { Condition, InstallSection, UnitName, UnitSection } from "../types.js";
import { pathOf } from "./mount-sections.js";
import type { Settings } from "./settings.js";

/** systemd's DefaultStartLimitIntervalSec= and DefaultStartLimitBurst=. */
const START_LIMIT_INTERVAL_MS = 10_000;
const START_LIMIT_BURST = 5;

export function readUnitSection(settings: Settings, name: UnitName): UnitSection {
  // systemd drops a unit's dependencies on itself.
  const names = (key: string) =>
    distinct(settings.list(unitList, "Unit", key)).filter((one) => one !== name.name);
  return {
    description: settings.last(text, "Unit", "Description") ?? defaultDescription(name),
    documentation: settings.list(documentation, "Unit", "Documentation"),
    requires: names("Requires"),
    requisite: names("Requisite"),
    wants: names("Wants"),
    bindsTo: names("BindsTo"),
    partOf: names("PartOf"),
    upholds: names("Upholds"),
    conflicts: names("Conflicts"),
    before: names("Before"),
    after: names("After"),
    onFailure: names("OnFailure"),
    onSuccess: names("OnSuccess"),
    requiresMountsFor: settings.list(mountedPaths, "Unit", "RequiresMountsFor"),
    defaultDependencies: settings.last(boolean, "Unit", "DefaultDependencies") ?? true,
    startLimitIntervalMs:
      settings.last(timeSpan, "Unit", "StartLimitIntervalSec") ?? START_LIMIT_INTERVAL_MS,
    startLimitBurst: settings.last(unsigned, "Unit", "StartLimitBurst") ?? START_LIMIT_BURST,
    conditions: settings.names("Unit").flatMap((key) => readConditions(settings, key)),
  };
}

function readConditions(settings: Settings, key: string): readonly Condition[] {
  const [, kind, name] = /^(Condition|Assert)(.+)$/.exec(key) ?? [];
  if (name === undefined) return [];
  const type = findKey("Unit", key)!.type as typeof condition;
  return settings.list(type, "Unit", key).map((value) => {
    const [, trigger, not, argument] = /^(\|?)(!?)\s*(.*)$/s.exec(value)!;
    return {
      name,
      argument: argument!,
      isAssert: kind === "Assert",
      isNegated: not === "!",
      isTrigger: trigger === "|",
    };
  });
}

/** Returns systemd's default Description=: the unit's path if it has one, or else its name. */
function defaultDescription({ name, prefix, type }: UnitName): string {
  if (type === "slice")
    return prefix === "-" ? "Root Slice" : `Slice /${prefix.replaceAll("-", "/")}`;
  return type === "mount" || type === "swap" ? pathOf(prefix) : name;
}

export function readInstallSection(settings: Settings): InstallSection {
  const names = (key: string) => distinct(settings.list(installList, "Install", key));
  const defaultInstance = settings.last(text, "Install", "DefaultInstance");
  return {
    alias: distinct(settings.list(aliasList, "Install", "Alias")),
    wantedBy: names("WantedBy"),
    requiredBy: names("RequiredBy"),
    also: names("Also"),
    ...(defaultInstance === undefined ? {} : { defaultInstance }),
  };
}

function distinct(names: readonly string[]): readonly string[] {
  return names.length < 2 ? names : [...new Set(names)];
}
