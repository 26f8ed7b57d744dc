import { expect, it } from "vitest";
import { hiddenVariableRows } from "./hidden-rows.js";

it("names a site's hidden variables, and the services that lack the grant", () => {
  const sites = [{ service: "web", names: ["HSTS", "CUSTOM"] }];
  const proxy = { name: "edge/proxy", isGranted: true };
  expect(hiddenVariableRows({ sites, readers: [proxy] })).toEqual([]);
  expect(hiddenVariableRows({ sites, readers: [proxy, { name: "edge/acme" }] })).toEqual([
    ["hidden", "web", "HSTS, CUSTOM: not shown to edge/acme"],
  ]);
});
