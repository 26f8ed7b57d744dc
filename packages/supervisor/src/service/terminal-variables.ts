import { readFileSync } from "node:fs";
import type { UnitSettings } from "../settings/unit-settings.js";
import { standardSettings, terminalOf } from "./standard-settings.js";

/** Guesses $TERM as systemd does, for services that use a terminal. */
export function terminalVariables(settings: UnitSettings): Record<string, string> {
  const streams = Object.values(standardSettings(settings));
  const hasTerminal = streams.some((one) => /^tty|\+console$/.test(one));
  if (!hasTerminal && settings.last("Service", "TTYPath") === undefined) return {};
  return { TERM: isScreen(terminalOf(settings)) ? "linux" : "vt220" };
}

/** True for a virtual console. */
function isScreen(path: string): boolean {
  return /^(?:\/dev\/)?tty\d+$/.test(path === "/dev/console" ? activeConsole() : path);
}

function activeConsole(): string {
  try {
    return readFileSync("/sys/class/tty/console/active", "utf8").trim().split(" ").at(-1) ?? "";
  } catch {
    return "";
  }
}
