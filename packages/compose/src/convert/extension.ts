import { closest } from "@flotilla/units/internal";
import type { KeyPath } from "../model/project.js";
import type { Service } from "../model/service.js";
import type { Mapping } from "../model/values.js";
import type { ServiceContext } from "./context.js";
import type { UnitWriter } from "./unit-writer.js";

/** A service's `x-flotilla` section. */
export interface Extension {
  readonly ingress?: unknown;
  readonly autoscale?: unknown;
  readonly autoUpdate?: unknown;
  readonly machine?: string | undefined;
  readonly metadata: Mapping<readonly string[]>;
  readonly spread: readonly string[];
  readonly job?: boolean | undefined;
  readonly sticky?: boolean | undefined;
  readonly rebalance?: boolean | undefined;
  readonly store?: boolean | undefined;
  readonly dockerApi?: unknown;
  readonly schedule: readonly string[];
}

/** Reports a problem at a key. */
type Refuse = (path: KeyPath, message: string, hint?: string) => void;

const KEYS = [
  "ingress",
  "machine",
  "metadata",
  "spread",
  "job",
  "sticky",
  "rebalance",
  "autoscale",
  "auto-update",
  "schedule",
  "store",
  "docker-api",
];

/** Returns `value` if it is a mapping. Reports other values, and keys that are not in `known`. */
export function readMapping(
  value: unknown,
  known: readonly string[] | undefined,
  path: KeyPath,
  refuse: Refuse,
): Mapping<unknown> {
  if (value === undefined || value === null) return {};
  if (typeof value !== "object" || Array.isArray(value)) {
    refuse(path, "expected a mapping", known && `its keys are ${known.join(", ")}`);
    return {};
  }
  for (const key of Object.keys(value)) {
    if (known === undefined || known.includes(key)) continue;
    const similar = closest(key, known);
    const hint = similar ? `did you mean ${similar}?` : `the keys are ${known.join(", ")}`;
    refuse([...path, key], "unknown key", hint);
  }
  return value as Mapping<unknown>;
}

/** Validates a service's `x-flotilla` section. */
export function readExtension(service: Service, unit: UnitWriter): Extension {
  const refuse: Refuse = (...problem) => unit.refuse(...problem);
  const given = readMapping(service["x-flotilla"], KEYS, ["x-flotilla"], refuse);
  const texts = (value: unknown, ...path: string[]): string[] => {
    const list = value === undefined ? [] : [value].flat();
    if (list.every((one) => typeof one !== "object")) return list.map(String);
    refuse(["x-flotilla", ...path], "expected a string or a list of strings");
    return [];
  };
  const [machine, ...more] = texts(given["machine"], "machine");
  if (more.length > 0) {
    refuse(["x-flotilla", "machine"], "expected one name", "select several with metadata");
  }
  const flag = (key: string): boolean | undefined => {
    if (given[key] === undefined) return undefined;
    if (!/^(true|false)$/.test(`${given[key]}`))
      refuse(["x-flotilla", key], "expected true or false");
    return `${given[key]}` === "true";
  };
  const metadata = readMapping(given["metadata"], undefined, ["x-flotilla", "metadata"], refuse);
  const schedule = texts(given["schedule"], "schedule");
  return {
    ingress: given["ingress"],
    autoscale: given["autoscale"],
    autoUpdate: given["auto-update"],
    machine,
    metadata: Object.fromEntries(
      Object.entries(metadata).map(([key, value]) => [key, texts(value, "metadata", key)]),
    ),
    spread: texts(given["spread"], "spread"),
    job: flag("job") || schedule.length > 0,
    sticky: flag("sticky"),
    rebalance: flag("rebalance"),
    store: flag("store"),
    dockerApi: given["docker-api"],
    schedule,
  };
}

/** Converts `x-flotilla.store`. The services of a project share their keys. */
export function writeStore({ project, extension, unit }: ServiceContext): void {
  if (extension.store) unit.words("X-Flotilla.Store", [project.name], ["x-flotilla", "store"]);
}
