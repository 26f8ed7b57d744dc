import * as v from "valibot";
import { IMAGE_KINDS } from "../features/images/records.js";
import { TRUST_KINDS } from "../features/images/trust/records.js";
import { INGRESS_KINDS } from "../features/ingress/records.js";
import { NETWORK_KINDS } from "../features/network/records.js";
import { POOL_KINDS } from "../features/pools/records.js";
import { AUTOSCALING_KINDS } from "../features/scaling/records.js";
import { SECRET_KINDS } from "../features/secrets/records.js";
import { UPDATE_KINDS } from "../features/updates/records.js";
import { VOLUME_KINDS } from "../features/volumes/records.js";
import { CORE_KINDS } from "./kinds/core.js";
import { HISTORY_KINDS } from "./kinds/history.js";
import type { RecordKind } from "./kinds/kind.js";
import { MEMBERSHIP_KINDS } from "./kinds/membership.js";
import { withFacts, withoutFacts } from "./machine-facts.js";

export type { Availability, Desired } from "./kinds/core.js";

type Kinds = typeof CORE_KINDS &
  typeof AUTOSCALING_KINDS &
  typeof HISTORY_KINDS &
  typeof IMAGE_KINDS &
  typeof INGRESS_KINDS &
  typeof MEMBERSHIP_KINDS &
  typeof NETWORK_KINDS &
  typeof POOL_KINDS &
  typeof SECRET_KINDS &
  typeof TRUST_KINDS &
  typeof UPDATE_KINDS &
  typeof VOLUME_KINDS;

/** Every kind of record in the cluster state. */
export const RECORD_KINDS: Kinds = {
  ...CORE_KINDS,
  ...AUTOSCALING_KINDS,
  ...HISTORY_KINDS,
  ...IMAGE_KINDS,
  ...INGRESS_KINDS,
  ...MEMBERSHIP_KINDS,
  ...NETWORK_KINDS,
  ...POOL_KINDS,
  ...SECRET_KINDS,
  ...TRUST_KINDS,
  ...UPDATE_KINDS,
  ...VOLUME_KINDS,
} satisfies Record<string, RecordKind>;

/** The value of each kind of record. */
export type Records = { [K in keyof Kinds]: v.InferOutput<Kinds[K]["schema"]> };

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
 * Write a newer format only once `storedFormat` in updates/context.ts allows it.
 */
export const RECORD_FORMAT = 1;

export function encodeRecord<K extends keyof Records>(kind: K, record: Records[K]): string {
  if (kind !== "machine") return JSON.stringify(record);
  // An engine of the first release matches metadata only.
  return JSON.stringify({ ...record, metadata: withFacts(record as MachineRecord) });
}

/** Decodes UTF-8 without copying the bytes first. */
export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("utf8");
}

/** Returns undefined if the value is damaged or has a newer format. Unknown fields are kept. */
export function decodeRecord<K extends keyof Records>(
  kind: K,
  value: Uint8Array,
): Records[K] | undefined {
  try {
    const json = JSON.parse(textOf(value)) as { format?: number };
    if ((json.format ?? 1) > RECORD_FORMAT) return undefined;
    const parsed = v.safeParse(RECORD_KINDS[kind].schema, json);
    if (!parsed.success) return undefined;
    const record = parsed.output as Records[K];
    if (kind !== "machine") return record;
    return { ...record, metadata: withoutFacts(record as MachineRecord) };
  } catch {
    return undefined;
  }
}

/** The fields of a record that only a newer version knows, for a writer that builds the next one from scratch. */
export function unknownFields(kind: "failure", record: FailureRecord | undefined): object {
  const { entries } = RECORD_KINDS[kind].schema;
  return Object.fromEntries(Object.entries(record ?? {}).filter(([key]) => !(key in entries)));
}
