// A build writes its arguments into the image's history, and often into its variables and labels.

import type { ImageDetail, ImageHistoryEntry } from "@flotilla/client";
import { HIDDEN } from "@flotilla/client/internal";

type Hide = (value: unknown) => unknown;

const whole: Hide = (value) => value;
const text: Hide = (value) => (value ? HIDDEN : value);
const command: Hide = (value) => (Array.isArray(value) && value.length > 0 ? [HIDDEN] : null);

/** The fields of an image's configuration that a reader gets. Each keeps its type. */
const CONFIG_FIELDS: ReadonlyMap<string, Hide> = new Map([
  ["Cmd", command],
  ["Entrypoint", command],
  ["Env", variables],
  ["ExposedPorts", whole],
  ["Healthcheck", healthCheck],
  ["Labels", labels],
  ["StopSignal", whole],
  ["User", text],
  ["Volumes", whole],
  ["WorkingDir", text],
]);

/** Returns an image as a reader sees it. */
export function hideImageValues(image: ImageDetail): ImageDetail {
  const fields = Object.entries(image.config).flatMap(([name, value]) => {
    const hide = CONFIG_FIELDS.get(name);
    return hide === undefined ? [] : [[name, value === null ? null : hide(value)]];
  });
  return { ...image, config: Object.fromEntries(fields) };
}

/** Keeps only the instruction of each step of a build, such as `RUN`. */
export function hideImageHistory(steps: ImageHistoryEntry[]): ImageHistoryEntry[] {
  return steps.map((step) => {
    const instruction = /^[A-Z]{3,11} /.exec(step.createdBy)?.[0] ?? "";
    return { ...step, createdBy: step.createdBy && `${instruction}${HIDDEN}` };
  });
}

function variables(value: unknown): unknown {
  if (!Array.isArray(value)) return null;
  return value.map((variable) => `${/^[^=]*=/.exec(`${variable}`)?.[0] ?? ""}${HIDDEN}`);
}

function labels(value: unknown): unknown {
  return Object.fromEntries(Object.keys(value as object).map((name) => [name, HIDDEN]));
}

function healthCheck(value: unknown): unknown {
  const { Test: test, ...times } = value as { readonly Test?: unknown };
  if (!Array.isArray(test) || test.length === 0) return times;
  return { ...times, Test: test[0] === "NONE" ? ["NONE"] : ["CMD", HIDDEN] };
}
