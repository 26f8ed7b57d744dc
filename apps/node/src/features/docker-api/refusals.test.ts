import { expect, it } from "vitest";
import { endpointFor } from "./endpoints/table.js";
import { Refusals } from "./refusals.js";

const DAY_MS = 24 * 60 * 60_000;
const UNIT = "site-backup@1.service";
const container = { unit: UNIT, hash: "1", service: { project: "site", service: "backup" } };

/** Returns a machine on which a read-only container has made these calls. */
function after(...requests) {
  const clock = { ms: 0 };
  const view = {
    units: new Map([[UNIT, { value: { hash: "1" } }]]),
    rollouts: new Map(),
    records: { dockerGrant: new Map() },
  };
  const refusals = new Refusals({ view, machine: { id: "m", name: "a" }, now: () => clock.ms });
  for (const request of requests) {
    try {
      endpointFor(request, { access: "read", container });
    } catch ({ call }) {
      if (call) refusals.note({ container }, call);
    }
  }
  const kinds = () => refusals.findings().map(({ key }) => key.split(":")[0]);
  return { clock, view, refusals, kinds };
}

const BOTH = ["POST /containers/a/stop", "POST /containers/b/kill", "POST /images/create"];

it("reports no call that Docker fails too", () => {
  expect(after("GET /services", "GET /absent").kinds()).toEqual([]);
});

it("reports a missing right for a week, and another refusal for a day", () => {
  const { clock, kinds } = after(...BOTH);
  expect(kinds()).toEqual(["control", "unsupported"]);
  clock.ms = 2 * DAY_MS;
  expect(kinds()).toEqual(["control"]);
  clock.ms = 8 * DAY_MS;
  expect(kinds()).toEqual([]);
});

it("drops a finding once a grant or a new file may have fixed it", () => {
  const { view, kinds } = after(...BOTH);
  view.records.dockerGrant.set("site/backup/control", {});
  expect(kinds()).toEqual(["unsupported"]);
  view.units.set(UNIT, { value: { hash: "2" } });
  expect(kinds()).toEqual([]);
});

it("shortens the caller's path, and removes its control characters", () => {
  const { refusals } = after(`POST /containers/\u009b${"x".repeat(9_000)}/stop`);
  expect(refusals.findings()[0].what).toMatch(/^[ -~]{1,400}$/);
});
