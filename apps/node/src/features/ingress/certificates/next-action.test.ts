import { expect, it } from "vitest";
import { nextAction, nextFailure, nextRenewal, renewalTime, sourceOf } from "./next-action.js";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const acme = { source: "acme", origin: "https://ca.test/dir", attempt: "acme 1" };
const issued = {
  source: "acme",
  origin: acme.origin,
  key: { id: "k", sealedWith: "key" },
  notBefore: 0,
  notAfter: 90 * DAY,
  renewal: { checkAt: 100 * DAY },
};
const failure = { attempt: "acme 1", count: 1, error: "refused", retryAt: 61 * DAY };
const at = (days) => ({ now: days * DAY, clusterKeyIds: ["rotated", "key"] });
const order = { type: "obtain", source: "acme" };

it.each([
  ["shop.example.com", true, "acme"],
  ["shop.example.com", false, "internal"],
  ["localhost", true, "internal"],
  ["a.localhost", true, "internal"],
  ["db.internal", true, "internal"],
  ["a.test", true, "internal"],
  ["a.contest", true, "acme"],
  ["intranet", true, "internal"],
  ["*.example.com", true, "internal"],
])("resolves tls=auto for %s (directory: %s) to %s", (host, hasDirectory, source) => {
  expect(sourceOf({ host, tls: "auto" }, hasDirectory)).toBe(source);
});

it("orders a missing certificate, and renews it after two thirds of its lifetime", () => {
  expect(nextAction(acme, {}, at(0))).toEqual(order);
  expect(nextAction(acme, { issued }, at(59))).toEqual({ type: "wait", until: 60 * DAY });
  expect(nextAction(acme, { issued }, at(60))).toEqual(order);
});

it("replaces a certificate from another directory, or one whose key cannot be decrypted", () => {
  expect(nextAction({ ...acme, origin: "https://new.test" }, { issued }, at(1))).toEqual(order);
  expect(nextAction(acme, { issued }, { ...at(1), clusterKeyIds: ["reset"] })).toEqual(order);
});

it("backs off until the retry time or a change of the settings", () => {
  const record = { issued, failure };
  expect(nextAction(acme, record, at(60.9))).toEqual({ type: "wait", until: 61 * DAY });
  expect(nextAction(acme, record, at(61))).toEqual(order);
  expect(nextAction({ ...acme, attempt: "acme 2" }, record, at(60.9))).toEqual(order);
  expect(nextAction(acme, { failure }, at(1))).toEqual(order);
});

it("falls back to the ingress CA while orders fail, and renews that certificate too", () => {
  const internal = { ...issued, source: "internal" };
  const young = { ...internal, notAfter: 200 * DAY };
  expect(nextAction(acme, { failure }, at(60.9)).type).toBe("fall-back");
  expect(nextAction(acme, { failure, issued: young }, at(60.9)).type).toBe("wait");
  expect(nextAction(acme, { failure, issued: internal }, at(60.9)).type).toBe("fall-back");
});

it("never renews a supplied certificate", () => {
  const secret = { source: "secret", origin: "v1", attempt: "v1" };
  const record = { issued: { ...issued, ...secret } };
  expect(nextAction(secret, record, at(100))).toEqual({ type: "wait", until: Infinity });
});

it("keeps only an unexpired ACME certificate of a host that is gone", () => {
  expect(nextAction(undefined, { issued }, at(70))).toEqual({ type: "wait", until: 90 * DAY });
  expect(nextAction(undefined, { issued }, at(90)).type).toBe("delete");
  const internal = { ...issued, source: "internal" };
  expect(nextAction(undefined, { issued: internal }, at(1)).type).toBe("delete");
});

it.each([0, 1])(
  "tries at most five times in the first hour, and every 7.2 h (random %d)",
  (random) => {
    const times = [0];
    let last: unknown;
    for (let i = 0; i < 600; i++) {
      last = nextFailure(last, failure, times.at(-1), random);
      times.push(last.retryAt);
    }
    expect(times.filter((time) => time < HOUR)).toHaveLength(5);
    expect(times.at(-1) - times.at(-2)).toBe(random ? 7.2 * HOUR : 6 * HOUR);
    expect(nextFailure(last, { attempt: "other", error: "" }, 0, 0).retryAt).toBe(15_000);
  },
);

it("resumes a stored order after the backoff, unless its directory or cluster key has changed", () => {
  const stored = { directory: acme.origin, url: "https://ca.test/order/1", key: issued.key };
  const record = { issued, failure, order: stored };
  expect(nextAction(acme, record, at(60.9)).type).toBe("wait");
  expect(nextAction(acme, record, at(61))).toEqual({ type: "complete", order: stored });
  expect(nextAction({ ...acme, origin: "https://new.test" }, record, at(61))).toEqual(order);
  expect(nextAction(acme, record, { ...at(61), clusterKeyIds: ["reset"] })).toEqual(order);
});

it("waits as long as the CA asks, up to a week", () => {
  const asked = (retryAfterMs) => nextFailure(undefined, { ...failure, retryAfterMs }, 60 * DAY, 0);
  expect(asked(1_000).retryAt).toBe(60 * DAY + 15_000);
  expect(asked(365 * DAY).retryAt).toBe(67 * DAY);
  const record = { issued, failure: asked(2 * DAY) };
  expect(nextAction(acme, record, at(60))).toEqual({ type: "wait", until: 62 * DAY });
});

it("asks the CA when to renew, and follows a window that moves", () => {
  const { renewal: _, ...fresh } = issued;
  expect(nextAction(acme, { issued: fresh }, at(0)).type).toBe("check-renewal");
  const window = { start: 50 * DAY, end: 52 * DAY };
  const first = nextRenewal(undefined, { ...window, retryAfterMs: HOUR }, 0, 0.5);
  const actionAt = (renewal, days) =>
    nextAction(acme, { issued: { ...issued, renewal } }, at(days));
  expect(actionAt(first, 0)).toEqual({ type: "wait", until: HOUR });
  expect(actionAt(first, 1).type).toBe("check-renewal");
  expect(actionAt(first, 51)).toEqual(order);
  for (const advice of [window, {}]) {
    expect(nextRenewal(first, advice, DAY, 0.9)).toEqual({ ...first, checkAt: DAY + 6 * HOUR });
  }
  expect(actionAt(nextRenewal(first, { start: DAY, end: 2 * DAY }, 3 * DAY, 1), 3)).toEqual(order);
});

it("limits a CA's advice", () => {
  const advised = (start) => nextRenewal(undefined, { start, end: start + 1 }, 0, 0);
  expect(renewalTime({ ...issued, renewal: advised(-DAY) })).toBe(2 * HOUR);
  expect(renewalTime({ ...issued, renewal: advised(99 * DAY) })).toBe(67.5 * DAY);
  expect(nextRenewal(undefined, { retryAfterMs: 1 }, 0, 0).checkAt).toBe(60_000);
  expect(nextRenewal(undefined, { retryAfterMs: 9 * DAY }, 0, 0).checkAt).toBe(DAY);
});
