import { type AutoUpdate, readAutoUpdate } from "@flotilla/units/internal";
import type { Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import type { Report } from "./report.js";

const PATH = ["x-flotilla", "auto-update"];

/** A value of `x-flotilla.auto-update`, or the reason why it is invalid. */
type Setting = ReturnType<typeof readAutoUpdate> | "off" | undefined;

/** Validates the top-level `x-flotilla.auto-update`. */
export function checkProjectAutoUpdate(project: Project, report: Report): void {
  const setting = projectSetting(project);
  if (typeof setting === "object" && "message" in setting) {
    report.refuse(PATH, setting.message, setting.hint);
  }
}

/** Converts a service's `x-flotilla.auto-update`, or else applies that of the project. */
export function writeAutoUpdate(context: ServiceContext): void {
  const { project, service, extension, unit } = context;
  const own = readSetting(extension.autoUpdate);
  if (typeof own === "object" && !isAccepted(own, context)) return;

  // The project's setting passes over the services that it cannot apply to.
  const setting = own ?? projectSetting(project);
  if (setting === undefined || !hasRegistryTag(service)) return;

  // An empty value overrides the cluster's setting.
  if (setting === "off") unit.raw("X-Compose.AutoUpdate", "", PATH);
  else if ("calendar" in setting) unit.plain("X-Compose.AutoUpdate", format(setting), PATH);
}

/** Refuses a service's own setting if it is invalid, or could never update the service. */
function isAccepted(
  setting: ReturnType<typeof readAutoUpdate>,
  { service, mode, unit }: ServiceContext,
): boolean {
  if ("message" in setting) {
    unit.refuse(PATH, setting.message, setting.hint);
    return false;
  }
  if (!hasRegistryTag(service)) {
    const hint = "write image: REGISTRY/NAME:TAG, without build and without a digest";
    unit.refuse(PATH, "the image is not a tag in a registry", hint);
    return false;
  }

  // Without a test, the image's own health check applies. Only the cluster can see that.
  const { test = [], disable } = service.healthcheck ?? {};
  const mayBeChecked = test[0] !== "NONE" && !disable && mode !== "job";
  if (setting.notify || mayBeChecked) return true;
  const hint =
    mode === "job"
      ? "set it on a service with the same image; the job is updated with that one"
      : "turn the service's health check on, or use auto-update: notify";
  unit.refuse(PATH, "an update cannot be judged without a health check", hint);
  return false;
}

function projectSetting(project: Project): Setting {
  const section = project["x-flotilla"] as Record<string, unknown> | null | undefined;
  return readSetting(section?.["auto-update"]);
}

function readSetting(given: unknown): Setting {
  if (given === undefined || given === null) return undefined;
  const text = typeof given === "object" ? JSON.stringify(given) : `${given}`;
  return /^(false|off)$/i.test(text) ? "off" : readAutoUpdate(text);
}

function hasRegistryTag({ build, image = "" }: Service): boolean {
  return !build && !/^localhost\/|@/.test(image);
}

function format({ notify, calendar }: AutoUpdate): string {
  return notify ? `notify ${calendar}` : calendar;
}
