import type { UnitModel, UnitName } from "../types.js";
import {
  checkAutomount,
  checkMount,
  checkSwap,
  readAutomountSection,
  readMountSection,
  readSwapSection,
} from "./mount-sections.js";
import { type MachineSize, readResourceControl, readScopeSection } from "./resource-sections.js";
import { checkService } from "./service-checks.js";
import { readServiceSection } from "./service-section.js";
import type { Settings } from "./settings.js";
import { checkSocket, readSocketSection } from "./socket-section.js";
import { checkPath, checkTimer, readPathSection, readTimerSection } from "./trigger-sections.js";

type TypeSection = Pick<
  UnitModel,
  "service" | "timer" | "path" | "socket" | "mount" | "automount" | "swap" | "slice" | "scope"
>;

/** Reads the section specific to the unit's type. */
export function readTypeSection(
  settings: Settings,
  name: UnitName,
  machine: MachineSize,
): TypeSection {
  switch (name.type) {
    case "service":
      return { service: readServiceSection(settings, machine) };
    case "timer":
      return { timer: readTimerSection(settings, name) };
    case "path":
      return { path: readPathSection(settings, name) };
    case "socket":
      return { socket: readSocketSection(settings, name) };
    case "mount":
      return { mount: readMountSection(settings, name) };
    case "automount":
      return { automount: readAutomountSection(settings, name) };
    case "swap":
      return { swap: readSwapSection(settings, name) };
    case "slice":
      return { slice: readResourceControl(settings, "Slice", machine) };
    case "scope":
      return { scope: readScopeSection(settings, machine) };
    default:
      return {};
  }
}

/** Runs systemd's whole-unit checks for the unit's type. */
export function checkTypeSection(settings: Settings, name: UnitName, machine: MachineSize): void {
  switch (name.type) {
    case "service":
      checkService(settings, machine);
      break;
    case "timer":
      checkTimer(settings, name);
      break;
    case "path":
      checkPath(settings, name);
      break;
    case "socket":
      // A template's settings may depend on the instance.
      if (!name.isTemplate) checkSocket(settings);
      break;
    case "mount":
      checkMount(settings, name);
      break;
    case "automount":
      checkAutomount(settings, name);
      break;
    case "swap":
      checkSwap(settings, name);
      break;
  }
}
