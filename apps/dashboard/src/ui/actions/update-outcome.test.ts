import { expect, it } from "vitest";
import { availabilityOf } from "./update-outcome.js";

const plan = { services: [{ service: "migrate", isJob: true }] };

// Each row has a service, the state of its step, and the version, status and verdict of its container.
it.for([
  [["web failed new failed"], "shop is down."],
  [["web failed new running"], "shop is down."],
  [
    ["web failed new failed", "db - unchanged healthy serves"],
    "web is down. The rest of shop is running.",
  ],
  [["web failed new failed", "web failed previous running serves"], "shop is still running."],
  [["migrate failed new failed", "web skipped previous running serves"], "shop is still running."],
  [["migrate failed new failed", "web skipped previous stopped"], "shop is down."],
  [["migrate failed new failed", "debug - unchanged stopped"], "shop is still running."],
])("%j: %s", ([rows, expected]) => {
  const parsed = rows.map((row) => {
    const [service, state, version, status, verdict] = row.split(" ");
    return { service, state, version, status, serves: verdict === "serves" };
  });
  const services = parsed.filter(({ state }) => state !== "-");
  expect(availabilityOf({ project: "shop", services, versions: parsed }, plan).text).toBe(expected);
});
