import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { hiddenVariableRows } from "./hidden-variables.js";

const user = (service, more) => ({
  project: "edge",
  service,
  access: "read",
  scope: "cluster",
  ...more,
});

/** Plans a service whose variables all come from an env_file. */
async function plan(names, users) {
  const environment = Object.fromEntries(names.map((name) => [name, "its-value"]));
  const files = [{ isEnvironment: true, value: Buffer.from(JSON.stringify(environment)) }];
  const { context, printed } = contextOf({
    dockerSocket: { get: () => ({ users }), plan: () => [] },
  });
  const project = { name: "site", services: { web: { environment } } };
  const rows = await hiddenVariableRows(context, project, [{ service: "web", files, facts: {} }]);
  return { row: rows[0]?.[2], warning: printed.join("\n") };
}

it("warns of a site's settings, names its other variables, and prints no value", async () => {
  const users = [user("proxy"), user("ci", { access: "host" }), user("own", { scope: "project" })];
  const { row, warning } = await plan(["ACME_HOST", "HSTS", "CUSTOM"], users);
  expect(row).toBe("ACME_HOST, HSTS, CUSTOM: not shown to edge/proxy");
  expect(warning).toContain("cannot read ACME_HOST, HSTS of web");
  expect(warning).toContain("flotilla docker socket edge/proxy --grant variables");
  expect(warning).not.toContain("its-value");
});

it("warns before any proxy is deployed", async () => {
  expect((await plan(["VIRTUAL_HOST"], [])).warning).toContain("VIRTUAL_HOST of web");
});

it("names the services that still lack the grant", async () => {
  const proxy = user("proxy", { granted: ["variables"] });
  expect(await plan(["ACME_HOST"], [proxy])).toEqual({ warning: "" });
  expect((await plan(["ACME_HOST"], [proxy, user("acme")])).row).toMatch(/to edge\/acme$/);
});

it("is silent about a service that no proxy configures from variables", async () => {
  expect(await plan(["VIRTUAL_ENV", "PASSWORD"], [user("traefik")])).toEqual({ warning: "" });
});
