import { WordTable } from "../syntax/word-table.js";
import { SECTIONS } from "./sections.js";

/** All section and key names of units. */
export const KNOWN_NAMES: WordTable = new WordTable(
  Object.entries(SECTIONS).flatMap(([section, { keys }]) => [section, ...Object.keys(keys)]),
);
