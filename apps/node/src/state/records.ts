import * as v from "valibot";
import { withFacts, withoutFacts } from "./capabilities/machine-facts.js";
import { CORE_KINDS } from "./kinds/core.js";
import { DATA_VERSION_KINDS } from "./kinds/data-version.js";
import { HISTORY_KINDS } from "./kinds/history.js";
import { IDENTITY_KINDS } from "./kinds/identities.js";
import type { RecordKind } from "./kinds/kind.js";
import { MEMBERSHIP_KINDS } from "./kinds/membership.js";
import { NOTICE_KINDS } from "./kinds/notices.js";
import { REPLACEMENT_KINDS } from "./kinds/replacements.js";
import { ROLLOUT_KINDS } from "./kinds/rollouts.js";
import { RUN_KINDS } from "./kinds/runs.js";
import { UNDERLAY_KINDS } from "./kinds/underlay.js";
import { UNIT_STATE_KINDS } from "./kinds/unit-state.js";
import { TRIAL_KINDS } from "./membership/trial.js";

export type { Availability } from "./kinds/core.js";
export type { Desired } from "./kinds/runs.js";

/** The kinds that exist without any feature. Authentication reads those of members and clients. */
export const BASE_KINDS = {
  ...CORE_KINDS,
  ...DATA_VERSION_KINDS,
  ...HISTORY_KINDS,
  ...IDENTITY_KINDS,
  ...MEMBERSHIP_KINDS,
  ...NOTICE_KINDS,
  ...REPLACEMENT_KINDS,
  ...ROLLOUT_KINDS,
  ...RUN_KINDS,
  ...TRIAL_KINDS,
  ...UNDERLAY_KINDS,
  ...UNIT_STATE_KINDS,
} as const;

/** A copy of an object type that an interface can extend. */
export type KindsOf<T extends Record<string, RecordKind>> = { readonly [K in keyof T]: T[K] };

/** Every kind of record in the cluster state. Each feature's records.ts extends this interface. */
export interface Kinds extends KindsOf<typeof BASE_KINDS> {}

/** The value of each kind of record. */
export type Records = { [K in keyof Kinds]: v.InferOutput<Kinds[K]["schema"]> };

/** The kinds that a daemon was assembled with. */
export type KindTable = Readonly<Record<keyof Records, RecordKind>>;

export type UnitRecord = Records["unit"];
export type MachineRecord = Records["machine"];
export type OverrideRecord = Records["override"];
export type RolloutRecord = Records["rollout"];
export type FailureRecord = Records["failure"];
export type TimerRecord = Records["timer"];
export type TokenRecord = Records["token"];
export type StateRecord = Records["state"];

/**
 * The record format that this version reads and writes. A record without a `format` field has format
 * 1. Adding an optional field needs no new format; a change that older readers would misread does.
 * A migration introduces a new format: see features/migrations/README.md.
 */
export const RECORD_FORMAT = 1;

export function encodeRecord<K extends keyof Records>(kind: K, record: Records[K]): string {
  if (kind !== "machine") return JSON.stringify(record);
  // The stored metadata includes the machine's facts, which `decodeAs` removes again.
  return JSON.stringify({ ...record, metadata: withFacts(record as MachineRecord) });
}

/** Decodes UTF-8 without copying the bytes first. */
export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("utf8");
}

/** Decodes a record of the core. See {@link decodeAs}. */
export function decodeRecord<K extends keyof typeof BASE_KINDS>(
  kind: K,
  value: Uint8Array,
): Records[K] | undefined {
  return decodeAs(BASE_KINDS[kind], value) as Records[K] | undefined;
}

/** Returns undefined if the value is damaged or has a newer format. Unknown fields are kept. */
export function decodeAs<Kind extends RecordKind>(
  kind: Kind,
  value: Uint8Array,
): v.InferOutput<Kind["schema"]> | undefined {
  try {
    const json = JSON.parse(textOf(value)) as { format?: number };
    if ((json.format ?? 1) > RECORD_FORMAT) return undefined;
    const parsed = v.safeParse(kind.schema, json);
    if (!parsed.success) return undefined;
    if (kind.schema !== BASE_KINDS.machine.schema) return parsed.output;
    const record = parsed.output as MachineRecord;
    return { ...record, metadata: withoutFacts(record) };
  } catch {
    return undefined;
  }
}

/** The fields of a record that only a newer version knows, for a writer that builds the next one from scratch. */
export function unknownFields(kind: "failure", record: FailureRecord | undefined): object {
  const { entries } = BASE_KINDS[kind].schema;
  return Object.fromEntries(Object.entries(record ?? {}).filter(([key]) => !(key in entries)));
}
