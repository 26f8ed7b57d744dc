import { unitReference } from "../keys/list-types.js";
import { boolean, mode, timeSpan, unsigned } from "../keys/scalar-types.js";
import { PATH_WATCHES, pathWatch, TIMER_TRIGGERS, timerTrigger } from "../keys/trigger-types.js";
import type { PathSection, TimerSection, UnitName } from "../types.js";
import type { Settings } from "./settings.js";

const MINUTE_MS = 60_000;
const TRIGGER_LIMIT_INTERVAL_MS = 2_000;
const TRIGGER_LIMIT_BURST = 200;
const DIRECTORY_MODE = 0o755;

export function readTimerSection(settings: Settings, name: UnitName): TimerSection {
  const flag = (key: string) => settings.last(boolean, "Timer", key) ?? false;
  return {
    triggers: settings.list(timerTrigger, "Timer", TIMER_TRIGGERS),
    onClockChange: flag("OnClockChange"),
    onTimezoneChange: flag("OnTimezoneChange"),
    unit: triggeredUnit(settings, "Timer", name),
    persistent: flag("Persistent"),
    wakeSystem: flag("WakeSystem"),
    remainAfterElapse: settings.last(boolean, "Timer", "RemainAfterElapse") ?? true,
    accuracyMs: settings.last(timeSpan, "Timer", "AccuracySec") ?? MINUTE_MS,
    randomizedDelayMs: settings.last(timeSpan, "Timer", "RandomizedDelaySec") ?? 0,
    fixedRandomDelay: flag("FixedRandomDelay"),
  };
}

export function checkTimer(settings: Settings, name: UnitName): void {
  checkTriggered(settings, "Timer", name);
  // A template's trigger may depend on the instance (`OnCalendar=%i`).
  if (name.isTemplate) return;
  if (settings.fills("Timer", TIMER_TRIGGERS)) {
    checkFirstTime(settings, name);
    return;
  }
  const timer = readTimerSection(settings, name);
  if (timer.onClockChange || timer.onTimezoneChange) return;
  const message = "The timer never elapses: it has no trigger.";
  const hint = "Add OnCalendar= or one of OnBootSec=, OnActiveSec=, OnUnitActiveSec=.";
  const problem = { code: "missing-trigger", severity: "error", message, hint } as const;
  settings.reportProblem(problem, ["Timer.Unit"]);
}

/**
 * Reports a timer whose triggers are all relative to the unit's last run, which may never happen. A
 * timer without WantedBy= is exempt: other units manage it and start its unit.
 */
function checkFirstTime(settings: Settings, name: UnitName): void {
  if (!settings.fills("Install", "WantedBy")) return;
  const keys = settings.writtenAs("Timer", TIMER_TRIGGERS);
  if (!keys.every((key) => key === "OnUnitActiveSec" || key === "OnUnitInactiveSec")) return;
  const message = `The timer does not elapse until something else starts ${triggeredUnit(settings, "Timer", name)}.`;
  const hint = "Add OnActiveSec= or OnBootSec= for the first run.";
  settings.reportProblem({ code: "no-first-time", severity: "info", message, hint }, [
    `Timer.${TIMER_TRIGGERS}`,
  ]);
}

export function readPathSection(settings: Settings, name: UnitName): PathSection {
  const interval = settings.last(timeSpan, "Path", "TriggerLimitIntervalSec");
  return {
    watches: settings.list(pathWatch, "Path", PATH_WATCHES),
    unit: triggeredUnit(settings, "Path", name),
    makeDirectory: settings.last(boolean, "Path", "MakeDirectory") ?? false,
    directoryMode: settings.last(mode, "Path", "DirectoryMode") ?? DIRECTORY_MODE,
    // systemd treats infinity as unset.
    triggerLimitIntervalMs: Number.isFinite(interval) ? interval! : TRIGGER_LIMIT_INTERVAL_MS,
    triggerLimitBurst: settings.last(unsigned, "Path", "TriggerLimitBurst") ?? TRIGGER_LIMIT_BURST,
  };
}

export function checkPath(settings: Settings, name: UnitName): void {
  checkTriggered(settings, "Path", name);
  if (name.isTemplate || settings.fills("Path", PATH_WATCHES)) return;
  const message = "The path unit has no path to watch.";
  const hint = "Add PathExists=, PathChanged=, PathModified= or DirectoryNotEmpty=.";
  const problem = { code: "missing-trigger", severity: "error", message, hint } as const;
  settings.reportProblem(problem, ["Path.Unit"]);
}

/** Returns the unit to trigger. systemd uses only the first Unit=, and ignores a self-reference. */
function triggeredUnit(settings: Settings, section: string, name: UnitName): string {
  const [first] = settings.every(unitReference, section, "Unit");
  return first === undefined || first === name.name ? ownService(name) : first;
}

function checkTriggered(settings: Settings, section: string, name: UnitName): void {
  if (!settings.fills(section, "Unit")) return;
  const [first, ...others] = settings.every(unitReference, section, "Unit");
  for (const other of others) {
    const message = `Unit= is already set: ${other} is ignored.`;
    settings.reportProblem({ code: "bad-value", message, hint: "Keep one Unit=." }, [
      `${section}.Unit`,
    ]);
  }
  if (first !== name.name) return;
  const message = "A unit cannot trigger itself.";
  settings.reportProblem({ code: "bad-value", message, hint: "Name another unit." }, [
    `${section}.Unit`,
  ]);
}

/** The service that has the unit's own name. */
export function ownService({ name, type }: UnitName): string {
  return `${name.slice(0, -type.length)}service`;
}
