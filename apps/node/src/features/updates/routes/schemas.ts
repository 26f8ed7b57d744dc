import type { PostUpdate, PutUpdateChannel } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import { DEFAULT_CHANNEL, parseWindow } from "@flotilla/update/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { NodeError } from "../../../errors.js";
import type { Records } from "../../../state/records.js";
import { withChange } from "../../../state/writes/settings.js";
import { refuse, type Update } from "../context.js";

const DAY_MS = 86_400_000;

const text = v.pipe(v.string(), v.nonEmpty(), v.maxLength(1_000));
const channel = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9][\w.-]{0,63}$/, "must be up to 64 letters, digits, dots and dashes"),
);
const number = (min: number, max: number) =>
  v.exactOptional(v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max)));

const policy = {
  channel: v.exactOptional(channel),
  selector: v.exactOptional(v.pipe(v.record(text, text), v.maxEntries(32))),
  groupBy: v.exactOptional(v.pipe(v.string(), v.maxLength(1_000))),
  canaries: number(0, 1_000),
  concurrency: number(1, 1_000),
  windows: v.exactOptional(v.pipe(v.array(text), v.maxLength(32))),
  rejoinMs: number(1_000, 3_600_000),
  healthyMs: number(0, DAY_MS),
  timeoutMs: number(1_000, 7 * DAY_MS),
};

const DEFAULT_POLICY: Update["policy"] = {
  channel: DEFAULT_CHANNEL,
  selector: {},
  canaries: 1,
  concurrency: 1,
  windows: [],
  rejoinMs: 30_000,
  healthyMs: 10_000,
  timeoutMs: 600_000,
};
const DEFAULT_INTERVAL_MS = 3_600_000;

const Start = v.strictObject({
  ...policy,
  version: text,
  allowDowngrade: v.optional(v.boolean(), false),
});

const isTag = (name: string): boolean => tryParseReference(name) !== undefined;
const isUrl = (url: string): boolean => /^https?:\/\/[^\s@]+$/.test(url) && URL.canParse(url);
const Follow = v.strictObject({
  source: v.variant("type", [
    v.strictObject({
      type: v.literal("oci"),
      reference: v.pipe(text, v.check(isTag, "must be REGISTRY/NAME:TAG")),
    }),
    v.strictObject({
      type: v.literal("omaha"),
      url: v.pipe(text, v.check(isUrl, "must be an HTTP or HTTPS URL without credentials")),
      appId: text,
    }),
  ]),
  intervalMs: number(1_000, 30 * DAY_MS),
  policy: v.optional(v.strictObject(policy), {}),
});

/** Validates a {@link PostUpdate} and fills in its defaults. */
export function parseStart(body: unknown): Pick<Update, "version" | "policy" | "allowDowngrade"> {
  const { version, allowDowngrade, ...given } = checked(Start, body);
  return { version, allowDowngrade, policy: changedPolicy(DEFAULT_POLICY, given) };
}

/** Validates a {@link PutUpdateChannel}, and returns the channel's record after it. */
export function parseChannel(
  name: string,
  body: unknown,
  stored?: Records["updateChannel"],
): Records["updateChannel"] {
  const given = checked(Follow, body);
  const named = checked(v.object({ channel }), { channel: name });
  // The offer stays, so that a release that was rolled back does not start again.
  const { error: _, ...kept } = stored ?? {};
  return {
    ...kept,
    source: given.source,
    intervalMs: given.intervalMs ?? stored?.intervalMs ?? DEFAULT_INTERVAL_MS,
    policy: changedPolicy(stored?.policy ?? DEFAULT_POLICY, { ...given.policy, ...named }),
  };
}

function changedPolicy(base: Update["policy"], given: Partial<Update["policy"]>): Update["policy"] {
  return checkPolicy(
    withChange(base, { ...given, ...(given.groupBy === "" && { groupBy: null }) }),
  );
}

function checkPolicy(given: Update["policy"]): Update["policy"] {
  try {
    given.windows.map(parseWindow);
  } catch (error) {
    refuse(error);
  }
  if (given.timeoutMs > given.healthyMs) return given;
  const message = "the timeout for one machine must exceed the time for which it must be healthy";
  throw new NodeError("bad-request", message, { hint: "raise --timeout" });
}
