// An exposed worker gets the values of its own units only. It sees the others as the role `read` does.

import type { RegistryKeys } from "../../../state/keys.js";
import type { Records } from "../../../state/records.js";
import { hideValues, withHiddenQuotes } from "../readers/index.js";

/** An exposed worker, and the units whose values it may have. */
export interface Recipient {
  readonly machine: string;
  readonly units: ReadonlySet<string>;
}

type Rules = {
  readonly [K in keyof Records]?: (record: Records[K], name: string, to: Recipient) => Records[K];
};

/** The core's kinds that have unit files or quote them. A rule returns the same object if it hides nothing. */
const RULES: Rules = {
  unit: (record, name, { units }) => (units.has(name) ? record : withHiddenFile(record)),
  rollout,
  replacement,
  state: (record, name, { machine }) => (isOf(machine, name) ? record : withHiddenQuotes(record)),
  departure: aboutUnit,
  failure: aboutUnit,
  finished: aboutUnit,
};

/** Tells whether the records of a kind can have a unit's values. */
export function hasValues({ kinds }: RegistryKeys, kind: keyof Records): boolean {
  return kind in RULES || kinds[kind].forExposed !== undefined;
}

/** Returns a record as an exposed worker gets it, or undefined if it gets none. */
export function recordForExposed(
  { kinds }: RegistryKeys,
  { kind, name, value }: { kind: keyof Records; name: string; value: unknown },
  to: Recipient,
): unknown {
  const rule = RULES[kind];
  if (rule !== undefined) return rule(value as never, name, to);
  const { forExposed } = kinds[kind];
  return forExposed === undefined ? value : forExposed(value as never, to.machine);
}

/** The worker proxies the routes, so it needs all of their options. */
function hiddenFile(content: string): string {
  return hideValues(content, { keepsRoutes: true });
}

function withHiddenFile<T extends { readonly content: string }>(file: T): T {
  return { ...file, content: hiddenFile(file.content) };
}

function rollout(record: Records["rollout"], name: string, to: Recipient): Records["rollout"] {
  const { contents, history: _history, ...rest } = record;
  const isOwn = [name, ...record.units].some((unit) => to.units.has(unit));
  if (isOwn) return { ...rest, contents };
  const hidden = Object.entries(contents).map(([hash, content]) => [hash, hiddenFile(content)]);
  return { ...withHiddenQuotes(rest), contents: Object.fromEntries(hidden) };
}

/** The two machines of a replacement write it back, so they get it whole. */
function replacement(
  record: Records["replacement"],
  name: string,
  { machine }: Recipient,
): Records["replacement"] {
  const { next, ...rest } = record;
  if (isOf(machine, name) || next?.machine === machine) return record;
  return {
    ...withHiddenQuotes(rest),
    ...(next && { next: { ...next, file: withHiddenFile(next.file) } }),
  };
}

function aboutUnit<T>(record: T, name: string, { units }: Recipient): T {
  return units.has(name) ? record : withHiddenQuotes(record);
}

function isOf(machine: string, name: string): boolean {
  return name.endsWith(`/${machine}`);
}
