import { UnitsError } from "../errors.js";
import { path } from "../keys/list-types.js";
import { mountSource } from "../keys/path-list-types.js";
import { boolean, mode, text, timeout } from "../keys/scalar-types.js";
import { unescapeUnitName } from "../names/escape.js";
import { unitNameOfPath } from "../names/mangle.js";
import type { AutomountSection, MountSection, SwapSection, UnitName, UnitType } from "../types.js";
import type { Settings } from "./settings.js";

const DIRECTORY_MODE = 0o755;

export function readMountSection(settings: Settings, name: UnitName): MountSection {
  const type = settings.last(text, "Mount", "Type");
  const options = settings.last(text, "Mount", "Options");
  return {
    what: settings.last(mountSource, "Mount", "What") ?? "",
    where: settings.last(path, "Mount", "Where") ?? pathOf(name.prefix),
    ...(type === undefined ? {} : { type }),
    ...(options === undefined ? {} : { options }),
    directoryMode: settings.last(mode, "Mount", "DirectoryMode") ?? DIRECTORY_MODE,
    lazyUnmount: settings.last(boolean, "Mount", "LazyUnmount") ?? false,
    forceUnmount: settings.last(boolean, "Mount", "ForceUnmount") ?? false,
  };
}

export function checkMount(settings: Settings, name: UnitName): void {
  checkName(settings, "Mount", "Where", name);
  if (settings.fills("Mount", "What")) return;
  const message = "The mount unit has no What=.";
  const hint = "Add What= with a device, a path or a file system's name.";
  settings.reportProblem({ code: "missing-what", severity: "error", message, hint }, [
    "Mount.What",
  ]);
}

export function readAutomountSection(settings: Settings, name: UnitName): AutomountSection {
  const extraOptions = settings.last(text, "Automount", "ExtraOptions");
  return {
    where: settings.last(path, "Automount", "Where") ?? pathOf(name.prefix),
    ...(extraOptions === undefined ? {} : { extraOptions }),
    directoryMode: settings.last(mode, "Automount", "DirectoryMode") ?? DIRECTORY_MODE,
    timeoutIdleMs:
      settings.last(timeout, "Automount", "TimeoutIdleSec") ?? Number.POSITIVE_INFINITY,
  };
}

export function checkAutomount(settings: Settings, name: UnitName): void {
  checkName(settings, "Automount", "Where", name);
}

export function readSwapSection(settings: Settings, name: UnitName): SwapSection {
  const options = settings.last(text, "Swap", "Options");
  return {
    what: settings.last(path, "Swap", "What") ?? pathOf(name.prefix),
    ...(options === undefined ? {} : { options }),
  };
}

export function checkSwap(settings: Settings, name: UnitName): void {
  checkName(settings, "Swap", "What", name);
}

/** Unescapes a unit name's prefix to a path. Returns `/` if it is not a valid escaped path. */
export function pathOf(prefix: string): string {
  return attempt(() => unescapeUnitName(prefix, { path: true })) ?? "/";
}

/** Checks that the unit is named after its path. */
function checkName(settings: Settings, section: string, key: string, name: UnitName): void {
  const given = settings.last(path, section, key) ?? pathOf(name.prefix);
  const expected = attempt(() => unitNameOfPath(given, name.type as UnitType));
  if (expected === name.name) return;
  const message = `A unit for ${given} must be named ${expected ?? "after its path"}, not ${name.name}.`;
  const hint = `Rename the file, or change ${key}=.`;
  const problem = { code: "wrong-name", severity: "error", message, hint } as const;
  settings.reportProblem(problem, [`${section}.${key}`]);
}

function attempt(run: () => string): string | undefined {
  try {
    return run();
  } catch (error) {
    if (UnitsError.is(error)) return undefined;
    throw error;
  }
}
