import { parseUnitFile } from "@flotilla/units";

/** One line of a unit file, as fleet's API has it. */
export interface UnitOption {
  readonly section: string;
  readonly name: string;
  readonly value: string;
}

/** The options of a unit file in order. A value that goes on over several lines is given as it stands. */
export function optionsOf(content: string): UnitOption[] {
  const { text, assignments } = parseUnitFile(content);
  return assignments.map(({ section, key, valueStart, valueEnd }) => {
    return { section, name: key, value: text.slice(valueStart, valueEnd).trim() };
  });
}

/** The unit file of these options, byte for byte as fleet writes it: its hashes are over this. */
export function contentOf(options: readonly UnitOption[]): string {
  const sections = new Map<string, string>();
  for (const { section, name, value } of options) {
    sections.set(section, `${sections.get(section) ?? ""}${name}=${value}\n`);
  }
  return [...sections].map(([section, lines]) => `[${section}]\n${lines}`).join("\n");
}
