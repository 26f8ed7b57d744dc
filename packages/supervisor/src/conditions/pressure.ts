import { parsePercent } from "@flotilla/units";
import { slicesAround } from "../slice/slices.js";
import { text } from "./files.js";

const CGROUPS = "/sys/fs/cgroup";

/** The kernel's pressure averages, by systemd's name for their time span. */
const AVERAGES: Readonly<Record<string, string>> = {
  "10sec": "avg10",
  "1min": "avg60",
  "5min": "avg300",
};

/**
 * Evaluates `[SLICE:]PERCENT[/SPAN]` of ConditionMemoryPressure= and similar settings. It is met if
 * pressure is at most PERCENT, or if the kernel reports none. SLICE is a slice of the host, not of
 * this supervisor. Returns undefined for an invalid argument.
 */
export function pressureHolds(
  resource: "memory" | "cpu" | "io",
  argument: string,
): boolean | undefined {
  const [, slice, percent = "", span = "5min"] =
    /^\s*(?:([^:]*?)\s*:)?\s*([^/\s]+)\s*(?:\/\s*(10sec|1min|5min).*)?$/.exec(argument) ?? [];
  const most = parsePercent(percent);
  if (most === undefined || most > 100) return undefined;
  const content =
    slice === undefined ? text(`/proc/pressure/${resource}`) : ofSlice(slice, resource);
  // The kernel reports a system-wide `full` line for CPU too, but it is meaningless.
  const whole = resource === "cpu" && slice === undefined ? undefined : lineOf("full", content);
  const line = whole ?? lineOf("some", content);
  const [, average] = new RegExp(`\\b${AVERAGES[span]}=([\\d.]+)`).exec(line ?? "") ?? [];
  return average === undefined || Number(average) <= most;
}

function ofSlice(slice: string, resource: string): string {
  return text([CGROUPS, ...slicesAround(slice), `${resource}.pressure`].join("/"));
}

function lineOf(kind: "some" | "full", content: string): string | undefined {
  return content.split("\n").find((line) => line.startsWith(`${kind} `));
}
