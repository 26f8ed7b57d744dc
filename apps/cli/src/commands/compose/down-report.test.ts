import { expect, it } from "vitest";
import { summaryText } from "./down-report.js";

it("says that a pinned copy has the only current data, before the command that deletes it", () => {
  const plan = { services: [{ service: "db" }], containers: [], volumes: [] };
  expect(summaryText({ project: "shop" }, plan, {}, ["shop.bind.data"])).toMatch(
    /current data .* only on the server.*\n {2}flotilla volume rm shop\.bind\.data\n$/,
  );
});
