import type { PutPool, PutPoolSize } from "@flotilla/client";
import { POOL_MACHINES_MAX } from "@flotilla/client/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { NodeError } from "../../../errors.js";
import { withChange } from "../../../state/writes/settings.js";
import type { Pool } from "../record-helpers.js";

const DAY_MS = 86_400_000;

const text = v.pipe(v.string(), v.maxLength(4_096));
const count = v.pipe(
  v.number(),
  v.integer("must be a whole number"),
  v.minValue(0, "must not be negative"),
  v.maxValue(POOL_MACHINES_MAX, `a pool has at most ${POOL_MACHINES_MAX} machines`),
);
const label = v.pipe(text, v.regex(/^[^\s,=]+$/, "a label has no white space, comma or ="));
const labelKey = v.pipe(
  label,
  v.check((key) => key !== "pool" && !key.startsWith("flotilla."), "this label is reserved"),
);

function span(minMs: number) {
  const range = `must be between ${minMs / 1_000} s and 30 days`;
  const ms = v.pipe(v.number(), v.minValue(minMs, range), v.maxValue(30 * DAY_MS, range));
  return v.exactOptional(ms);
}

const PutSchema = v.strictObject({
  provider: text,
  settings: v.optional(v.record(text, v.nullable(v.union([text, v.array(text)]))), {}),
  // The default message would quote the value.
  credentials: v.exactOptional(v.string("must be a string")),
  min: v.exactOptional(count),
  max: v.exactOptional(count),
  metadata: v.exactOptional(v.record(labelKey, label)),
  sshKeys: v.exactOptional(v.pipe(v.array(text), v.maxLength(20))),
  archive: v.exactOptional(v.nullable(v.strictObject({ url: text, sha256: text }))),
  addDelayMs: span(0),
  idleMs: span(1_000),
  joinTimeoutMs: span(10_000),
  downTimeoutMs: span(1_000),
  replace: v.optional(v.boolean(), false),
});

const SizeSchema = v.strictObject({ min: v.exactOptional(count), max: v.exactOptional(count) });

/** The fields of a pool that its user chooses. */
export type PoolSettings = Omit<Pool, "secret" | "clusterTag" | "generation" | "size" | "removing">;

/** Validates a {@link PutPool}, and returns the settings after it. Throws `bad-request`. */
export function parsePutPool(
  body: unknown,
  known?: Pool,
): PoolSettings & Pick<PutPool, "credentials" | "replace"> {
  const { credentials, replace, settings, ...change } = checked(PutSchema, body);
  const base = known && replace ? settingsOf(known) : defaults(change.provider, change.min);
  const pool = withChange(base, {
    ...change,
    settings: withChange<Partial<Pool["settings"]>>(base.settings, settings) as Pool["settings"],
  });
  checkLimits(pool);
  return { ...pool, replace, ...(credentials !== undefined && { credentials }) };
}

function settingsOf({
  secret,
  clusterTag,
  generation,
  size,
  removing,
  ...rest
}: Pool): PoolSettings {
  return rest;
}

function defaults(provider: string, min = 0): PoolSettings {
  return {
    provider,
    settings: {},
    min,
    max: Math.max(min, 1),
    metadata: {},
    sshKeys: [],
    addDelayMs: 10_000,
    idleMs: 600_000,
    joinTimeoutMs: 900_000,
    downTimeoutMs: 600_000,
  };
}

/** Validates a {@link PutPoolSize}. Throws `bad-request`. */
export function parsePutPoolSize(body: unknown): PutPoolSize {
  return checked(SizeSchema, body);
}

/** Throws `bad-request` if the minimum exceeds the maximum. */
export function checkLimits({ min, max }: Pick<Pool, "min" | "max">): void {
  if (min <= max) return;
  throw new NodeError("bad-request", `the minimum ${min} is greater than the maximum ${max}`, {
    hint: `lower --min to ${max}, or raise --max to ${min}`,
  });
}

/** Throws `bad-request` unless the name can begin a host name. */
export function checkPoolName(name: string): void {
  if (/^[a-z]([a-z0-9-]{0,30}[a-z0-9])?$/.test(name)) return;
  throw new NodeError("bad-request", `${JSON.stringify(name)} is not a pool name`, {
    hint: "use up to 32 lowercase letters, digits and hyphens, and start with a letter",
  });
}
