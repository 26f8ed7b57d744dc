// Converts between a definition and unit text. Rendering an unchanged definition gives exactly the text
// that it was read from, because the hash of that text identifies the unit's containers.

import {
  recreateMarkOf,
  splitPins,
  withoutRecreateMark,
  withPins,
  withRecreateMark,
} from "@flotilla/internal/compose";
import { CONTAINER_FILE_PREFIX, CONTAINER_SECTION_PREFIX } from "../pod/bundle.js";
import { ENDS_IN_CONTINUATION } from "../syntax/edit.js";
import { parseUnitFile } from "../syntax/parse.js";
import { settingLine } from "./format-setting.js";
import { readSetting } from "./read-setting.js";
import type { DefinitionEntry, DefinitionSection, SettingPlace, UnitDefinition } from "./types.js";

const rendered = new WeakMap<readonly DefinitionSection[], string>();

/**
 * Returns the definition of a submitted or stored unit file. It accepts any text, and checks nothing.
 *
 * @example
 * ```ts
 * const text = "[Container]\nImage = nginx\n";
 * renderDefinition(readDefinition("web.service", text)) === text; // true
 * ```
 */
export function readDefinition(name: string, content: string): UnitDefinition {
  const { source, pins } = splitPins(content);
  const recreatedBy = recreateMarkOf(source);
  const writtenPins = content.slice(source.length);
  return {
    name,
    sections: readSections(withoutRecreateMark(source)),
    pins,
    ...(recreatedBy !== undefined && { recreatedBy }),
    ...(writtenPins !== withPins("", pins) && { writtenPins }),
  };
}

/**
 * Returns the unit file of a definition, with its pins.
 *
 * @example
 * ```ts
 * renderDefinition(readDefinition("web.service", "[Unit]\n")); // "[Unit]\n"
 * ```
 */
export function renderDefinition(definition: UnitDefinition): string {
  const { sections, pins, recreatedBy, writtenPins = withPins("", pins) } = definition;
  const source = rendered.getOrInsertComputed(sections, renderSections);
  return (recreatedBy === undefined ? source : withRecreateMark(source, recreatedBy)) + writtenPins;
}

function readSections(source: string): DefinitionSection[] {
  let current: DefinitionSection & { entries: DefinitionEntry[] } = { section: "", entries: [] };
  const sections = [current];
  for (const node of parseUnitFile(source).nodes) {
    const written = source.slice(node.start, node.end);
    if (node.kind === "section") {
      const place = placeOf(node.name, current);
      current = { ...place, ...(written !== headerOf(place) && { written }), entries: [] };
      sections.push(current);
    } else if (node.kind === "assignment") {
      const setting = readSetting(current.section, node.key, node.value);
      current.entries.push({ setting, ...(written !== settingLine(setting) && { written }) });
    } else {
      current.entries.push({ written });
    }
  }
  return sections;
}

function placeOf(header: string, { container }: SettingPlace): SettingPlace {
  if (header.startsWith(CONTAINER_FILE_PREFIX)) {
    return { section: "", container: header.slice(CONTAINER_FILE_PREFIX.length) };
  }
  if (container === undefined || !header.startsWith(CONTAINER_SECTION_PREFIX)) {
    return { section: header };
  }
  return { section: header.slice(CONTAINER_SECTION_PREFIX.length), container };
}

function headerOf({ section, container }: SettingPlace): string {
  if (container === undefined) return section === "" ? "" : `[${section}]\n`;
  if (section === "") return `[${CONTAINER_FILE_PREFIX}${container}]\n`;
  return `[${CONTAINER_SECTION_PREFIX}${section}]\n`;
}

function renderSections(sections: readonly DefinitionSection[]): string {
  const entries = sections.flatMap((section): DefinitionEntry[] => {
    const header = section.written ?? headerOf(section);
    return header === "" ? [...section.entries] : [{ written: header }, ...section.entries];
  });
  const lines = entries.map(({ setting, written }, index) => {
    if (written === undefined) return setting ? settingLine(setting) : "";
    if (index === entries.length - 1) return written;

    // The file's last line may be unfinished, and a transformation may have added others.
    const line = /[\n\r\0]$/.test(written) ? written : `${written}\n`;
    return setting && ENDS_IN_CONTINUATION.test(line) ? `${line}\n` : line;
  });
  return lines.join("");
}
