import { loadUnit, parseUnitFile, SECTIONS } from "../../src/index.js";
import { NEWER_KEYS } from "../systemd.js";
import { MORE_VALUES, VALUES } from "../values.js";
import { UNPRINTED } from "./unprinted.js";

/** The name and minimal valid content of a unit with each section. */
const WHOLES: Readonly<Record<string, readonly [name: string, text: string]>> = {
  Unit: ["t#.service", "[Service]\nExecStart=/bin/true\n[Unit]\n"],
  Service: ["t#.service", "[Service]\nExecStart=/bin/true\n"],
  Timer: ["t#.timer", "[Timer]\nOnClockChange=yes\n"],
  Path: ["t#.path", "[Path]\nPathExists=/a\n"],
  Socket: ["t#.socket", "[Socket]\nListenStream=/last\n"],
  Mount: ["mnt-t#.mount", "[Mount]\nWhat=/dev/x\n"],
  Automount: ["mnt-t#.automount", "[Automount]\n"],
  Swap: ["mnt-t#.swap", "[Swap]\n"],
};

/** Matches machine-dependent and invalid specifiers. */
const UNKNOWN = /%[^npiIjJNPf%]/;

const ALL: readonly string[] = [...new Set([...VALUES, ...MORE_VALUES])];

/**
 * Builds a unit for each key and valid value (values.ts), limited to the first `most` values.
 * For list keys, also builds `pairs` units with two values each.
 */
export function settingUnits(options: { most?: number; pairs?: number } = {}): Map<string, string> {
  const { most = ALL.length, pairs = 0 } = options;
  const units = new Map<string, string>();
  for (const [section, [name, head]] of Object.entries(WHOLES)) {
    for (const [key, { type, removed }] of Object.entries(SECTIONS[section]!.keys)) {
      // Keys that other types share with services are tested on services.
      const isShared = section !== "Service" && key in SECTIONS["Service"]!.keys;
      if (UNPRINTED.has(key) || removed === true || (isShared && section !== "Unit")) continue;
      if (NEWER_KEYS.has(key)) continue;
      const good: string[] = [];
      for (const value of ALL) {
        if (good.length < most && isGood(name, `${head}${key}=${value}\n`)) good.push(value);
      }
      const chosen = [...good.map((value) => [value]), ...(type.list ? pairsOf(good, pairs) : [])];
      for (const values of chosen) {
        const text = head + values.map((value) => `${key}=${value}\n`).join("");
        units.set(name.replace("#", String(units.size)), text);
      }
    }
  }
  return units;
}

/** Picks the given number of pairs, spread over all possible pairs. */
function pairsOf(values: readonly string[], most: number): string[][] {
  const all = values.flatMap((first) => values.map((second) => [first, second]));
  const step = Math.max(1, Math.floor(all.length / most));
  return all.filter((_, index) => index % step === 0).slice(0, most);
}

function isGood(name: string, text: string): boolean {
  // systemd reads this `~` as part of an interface name. We read it only as a deny-list prefix.
  if (UNKNOWN.test(text) || text.includes("Interfaces=eth0 ~x")) return false;
  const { unit, diagnostics } = loadUnit(name.replace("#", "0"), parseUnitFile(text));
  return unit !== undefined && !diagnostics.some(({ code }) => WRONG.has(code));
}

const WRONG: ReadonlySet<string> = new Set(["bad-value", "relative-path", "unknown-specifier"]);
