import type { Settings } from "../model/settings.js";
import type { UnitFile } from "../syntax/tree.js";
import type { ContainerHook, ContainerSection, ContainerShare, ContainerVolume } from "./types.js";
import { checkVolume } from "./volumes.js";

// The settings of Compose that Quadlet has no key for. They are in [X-Compose], which systemd and
// Quadlet skip. Each value is JSON, without specifiers or variables.

type Test = (value: unknown) => boolean;

const isText: Test = (value) => typeof value === "string" && !value.includes("\0");
const isFlag: Test = (value) => typeof value === "boolean";
const isPath: Test = (value) => isText(value) && `${value}`.startsWith("/");
const isMapping = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function object(required: Record<string, Test>, optional: Record<string, Test> = {}): Test {
  const tests = new Map(Object.entries({ ...required, ...optional }));
  return (value) =>
    isMapping(value) &&
    Object.keys(required).every((key) => key in value) &&
    Object.entries(value).every(([key, field]) => tests.get(key)?.(field));
}

const isHook = object(
  { command: (value) => Array.isArray(value) && !!value[0] && value.every(isText) },
  {
    user: isText,
    workingDirectory: isPath,
    environment: (value) => isMapping(value) && Object.entries(value).flat().every(isText),
    credential: isText,
    privileged: isFlag,
  },
);

const isShare = object(
  { name: isText, destination: isPath, type: isText, device: isText },
  {
    options: isText,
    credential: isText,
    readOnly: isFlag,
    copy: isFlag,
    subpath: (value) => isText(value) && checkVolume("share", `${value}`) === undefined,
  },
);

/**
 * Tells whether a text names a device of the Container Device Interface: `VENDOR/CLASS=NAME`.
 *
 * @example
 * ```ts
 * isCdiName("nvidia.com/gpu=all"); // true
 * ```
 */
export function isCdiName(text: string): boolean {
  return /^[A-Za-z][\w.-]*\/[A-Za-z][\w.-]*=[A-Za-z0-9][\w.:-]*$/.test(text);
}

/**
 * Returns the capability of a machine that has a CDI device. A key of metadata cannot contain `=`.
 *
 * @example
 * ```ts
 * cdiCapability("nvidia.com/gpu=0"); // "cdi/nvidia.com/gpu/0"
 * ```
 */
export function cdiCapability(name: string): `cdi/${string}` {
  return `cdi/${name.replace("=", "/")}`;
}

const KEYS: ReadonlyMap<string, readonly [test: Test, example: string]> = new Map([
  ["Device", [(value) => typeof value === "string" && isCdiName(value), '"nvidia.com/gpu=all"']],
  ["PostStart", [isHook, '{"command":["chown","app","/data"],"user":"root"}']],
  ["PreStop", [isHook, '{"command":["app","flush"]}']],
  ["Share", [isShare, '{"name":"films","destination":"/films","type":"nfs4","device":"nas:/a"}']],
  [
    "Tmpfs",
    [object({ destination: isPath, options: isText }), '{"destination":"/a","options":"size=1g"}'],
  ],
]);

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Parses a value of Share=. Returns undefined if it is invalid. */
export function readShare(text: string): ContainerShare | undefined {
  const share = parse(text);
  return isShare(share) ? (share as ContainerShare) : undefined;
}

/** Reports the values that cannot be read. A container must not start without one. */
export function checkComposeKeys(settings: Settings, files: readonly UnitFile[]): void {
  for (const file of files) {
    for (const line of file.assignments.filter(({ section }) => section === "X-Compose")) {
      const [test, example] = KEYS.get(line.key) ?? [];
      if (test === undefined || test(parse(line.value))) continue;
      const message = `The value of ${line.key}= is not valid.`;
      const hint = `Write it as in ${line.key}=${example}.`;
      settings.reportProblemAt(
        { code: "unsupported-value", severity: "error", message, hint },
        file,
        line,
      );
    }
  }
}

/** Reads the keys of a unit that has no errors, and marks the `volumes` that are a tmpfs. */
export function readComposeKeys(
  files: readonly UnitFile[],
  volumes: readonly ContainerVolume[],
): Pick<ContainerSection, "volumes" | "shares" | "cdiDevices" | "postStart" | "preStop"> {
  const all = <T>(key: string): T[] =>
    files.flatMap((file) => file.values("X-Compose", key)).map((text) => parse(text) as T);
  const lists = {
    shares: all<ContainerShare>("Share"),
    cdiDevices: all<string>("Device"),
    postStart: all<ContainerHook>("PostStart"),
    preStop: all<ContainerHook>("PreStop"),
  };
  const inMemory = all<{ destination: string; options: string }>("Tmpfs");
  return {
    ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)),
    volumes: volumes.map((volume) => {
      const own = inMemory.find(({ destination }) => destination === volume.destination);
      return own && volume.name ? { ...volume, tmpfs: own.options } : volume;
    }),
  };
}

/**
 * Writes a value of Share=, PostStart=, PreStop=, Device= or Tmpfs= in [X-Compose].
 *
 * @example
 * ```ts
 * composeValue({ command: ["date", "+%s"] }); // `{"command":["date","+\\u0025s"]}`
 * ```
 */
export function composeValue(value: object | string): string {
  const escaped = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value).replace(/[^ -$&-~]/g, escaped);
}
