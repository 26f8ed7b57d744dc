// Transforms definitions. Every function is pure, and leaves the other lines as they were written.

import type { Pins } from "@flotilla/internal/compose";
import { settingLine } from "./format-setting.js";
import type {
  DefinitionEntry,
  DefinitionSection,
  Setting,
  SettingPlace,
  UnitDefinition,
} from "./types.js";

const EMPTY_LINE: DefinitionEntry = { written: "\n" };

/**
 * Replaces each setting, also those of a pod's containers, with the ones that `change` returns.
 * Returns the same object if none differs.
 *
 * @example
 * ```ts
 * const web = readDefinition("web.service", "[Container]\nPublishPort=80\n");
 * const closed = mapSettings(web, (setting) => (setting.type === "port" ? [] : setting));
 * renderDefinition(closed); // "[Container]\n"
 * ```
 */
export function mapSettings(
  definition: UnitDefinition,
  change: (setting: Setting, place: SettingPlace) => Setting | readonly Setting[],
): UnitDefinition {
  let isChanged = false;
  const sections = definition.sections.map((section) => {
    const entries = section.entries.flatMap((entry) => {
      const { setting } = entry;
      if (setting === undefined) return entry;

      const next = [change(setting, section)].flat().map((result): DefinitionEntry => {
        const isSame = result === setting || settingLine(result) === settingLine(setting);
        return isSame ? entry : { setting: result };
      });
      isChanged ||= next.length !== 1 || next[0] !== entry;
      return next;
    });
    return { ...section, entries };
  });
  return isChanged ? { ...definition, sections } : definition;
}

/**
 * Adds a setting after the last one with its key, or else after the last one of the section. A missing
 * section is added to the end of its file.
 *
 * @example
 * ```ts
 * const setting = { type: "network", name: "shop", options: [] };
 * const web = addSetting(readDefinition("web.service", ""), { section: "Container" }, setting);
 * renderDefinition(web); // "[Container]\nNetwork=shop\n"
 * ```
 */
export function addSetting(
  definition: UnitDefinition,
  { section, container }: SettingPlace,
  setting: Setting,
): UnitDefinition {
  const { sections } = definition;
  const ofFile = sections.filter((other) => other.container === container);
  const named = ofFile.filter((other) => other.section === section);
  const [key] = settingLine(setting).split("=");
  const hasKey = (entry: DefinitionEntry): boolean =>
    entry.setting !== undefined && settingLine(entry.setting).startsWith(`${key}=`);

  const withKey = named.findLast(({ entries }) => entries.some(hasKey));
  const target = withKey ?? named.at(-1);
  if (target !== undefined) {
    const before = target.entries.findLastIndex(withKey ? hasKey : (entry) => !!entry.setting);
    const entries = target.entries.toSpliced(before + 1, 0, { setting });
    const changed = sections.with(sections.indexOf(target), { ...target, entries });
    return { ...definition, sections: changed };
  }

  // A pod's own sections come before those of its containers.
  const end = sections.findLastIndex((other) => other.container === container) + 1;
  const added = { section, ...(container && { container }), entries: [{ setting }] };
  const [head, tail] = [withGap(sections.slice(0, end)), sections.slice(end)];
  const extended = tail.length === 0 ? [...head, added] : withGap([...head, added]);
  return { ...definition, sections: [...extended, ...tail] };
}

/**
 * Adds a section with one setting to the very end, even if the definition has one of that name.
 *
 * @example
 * ```ts
 * const setting = { type: "other", key: "HostName", value: "web" };
 * const web = appendSection(readDefinition("web.service", "[Pod]\n"), "Pod", setting);
 * renderDefinition(web); // "[Pod]\n\n[Pod]\nHostName=web\n"
 * ```
 */
export function appendSection(
  definition: UnitDefinition,
  section: string,
  setting: Setting,
): UnitDefinition {
  const added = { section, entries: [{ setting }] };
  return { ...definition, sections: [...withGap(definition.sections), added] };
}

/**
 * Returns a definition with these pins in place of its own.
 *
 * @example
 * ```ts
 * repin(readDefinition("web.service", ""), { "secret:key": "2" }).pins; // { "secret:key": "2" }
 * ```
 */
export function repin({ writtenPins: _, ...rest }: UnitDefinition, pins: Pins): UnitDefinition {
  return { ...rest, pins };
}

/**
 * Returns a definition as its client has submitted it: without pins, and not marked as recreated.
 *
 * @example
 * ```ts
 * renderDefinition(asSubmitted(readDefinition("a.service", "# Recreated 1\n[Unit]\n"))); // "[Unit]\n"
 * ```
 */
export function asSubmitted({ name, sections }: UnitDefinition): UnitDefinition {
  return { name, sections, pins: {} };
}

/** Removes the empty lines at the end of some sections. */
export function trimmed(sections: readonly DefinitionSection[]): DefinitionSection[] {
  const last = sections.at(-1);
  if (last === undefined) return [];
  const end = last.entries.findLastIndex(({ setting, written }) => setting || written?.trim()) + 1;
  const entries = last.entries.slice(0, end).map((entry, index) => {
    const isPadded = index === end - 1 && entry.written !== undefined;
    return isPadded ? { ...entry, written: `${entry.written?.trimEnd()}\n` } : entry;
  });
  return sections.with(-1, { ...last, entries });
}

/** Ends some sections with exactly one empty line, unless they have no text. */
function withGap(sections: readonly DefinitionSection[]): DefinitionSection[] {
  const result = trimmed(sections);
  const last = result.at(-1);
  const isEmpty = last === undefined || (result.length === 1 && last.entries.length === 0);
  return isEmpty ? result : result.with(-1, { ...last, entries: [...last.entries, EMPTY_LINE] });
}
