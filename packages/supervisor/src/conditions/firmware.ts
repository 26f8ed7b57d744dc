import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathMatch, splitWords } from "@flotilla/units";
import { text } from "./files.js";
import { compared, compareVersions } from "./versions.js";

/** ConditionFirmware=. Returns undefined for an invalid argument. */
export function isFirmware(argument: string): boolean | undefined {
  const [, kind, inner = ""] =
    /^(device-tree-compatible|smbios-field)\((.*)\)$/s.exec(argument) ?? [];
  if (kind === "smbios-field") return smbiosHolds(inner);
  if (kind !== undefined) return text("/proc/device-tree/compatible").split("\0").includes(inner);
  if (argument === "uefi") return existsSync("/sys/firmware/efi");
  return argument === "device-tree" && existsSync("/sys/firmware/devicetree");
}

/** Evaluates `FIELD OPERATOR VALUE` as text, as versions, or (with `$`) as a shell pattern. */
function smbiosHolds(expression: string): boolean | undefined {
  const [, field = "", operator = "", rest = ""] =
    /^\s*([^<>=!$/]*?)\s*(!?\$=|<>|[<>]=?|==?|!=)(.*)$/s.exec(expression) ?? [];
  const [wanted, ...others] = splitWords(rest);
  if (field === "" || wanted === undefined || others.length > 0) return undefined;
  const path = join("/sys/class/dmi/id", field);
  if (!existsSync(path)) return false;
  const value = text(path).trimEnd();
  if (operator === "=") return value === wanted;
  if (operator === "!=") return value !== wanted;
  if (operator.endsWith("$=")) return pathMatch(wanted, value) === (operator === "$=");
  return compared(operator, compareVersions(value, wanted));
}

/** True if UEFI Secure Boot is on. The variable has four attribute bytes, then the value. */
export function isSecureBoot(): boolean {
  const variable = "SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c";
  try {
    const bytes = readFileSync(join("/sys/firmware/efi/efivars", variable));
    return bytes.length === 5 && bytes[4] !== 0;
  } catch {
    return false;
  }
}
