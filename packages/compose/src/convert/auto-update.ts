import { readAutoUpdate } from "@flotilla/units";
import type { ServiceContext } from "./context.js";

const PATH = ["x-flotilla", "auto-update"];

/** Converts `x-flotilla.auto-update`. */
export function writeAutoUpdate({ service, extension, mode, unit }: ServiceContext): void {
  const given = extension.autoUpdate;
  if (given === undefined || given === null || /^false$/i.test(`${given}`)) return;
  const setting = readAutoUpdate(typeof given === "object" ? JSON.stringify(given) : `${given}`);
  const { test = [], disable } = service.healthcheck ?? {};
  const isChecked = test.length > 0 && test[0] !== "NONE" && !disable && mode !== "job";
  if ("message" in setting) unit.refuse(PATH, setting.message, setting.hint);
  else if (service.build || /^localhost\/|@/.test(service.image ?? "")) {
    const hint = "write image: REGISTRY/NAME:TAG, without build and without a digest";
    unit.refuse(PATH, "the image is not a tag in a registry", hint);
  } else if (!setting.notify && !isChecked) {
    const hint =
      mode === "job"
        ? "set it on a service with the same image; the job is updated with that one"
        : "add healthcheck.test to the service, or use auto-update: notify";
    unit.refuse(PATH, "an update cannot be judged without a health check", hint);
  } else {
    const value = `${setting.notify ? "notify " : ""}${setting.calendar}`;
    unit.plain("X-Compose.AutoUpdate", value, PATH);
  }
}
