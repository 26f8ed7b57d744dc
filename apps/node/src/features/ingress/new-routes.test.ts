import { readIngressRule } from "@flotilla/units/internal";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { claimsOf } from "./claims.js";
import { withFormerRoutes } from "./new-routes.js";
import { buildRoutes, routeName } from "./route-table.js";

const ruleOf = (text: string) => readIngressRule(text.split(" ").filter(Boolean));
const claimOf = (project: string, service: string, text: string) =>
  claimsOf(`${service}.service`, [ruleOf(text)], { compose: { project, service } });

/** Returns the routes while project shop adds some, of which only `declared` have a unit yet. */
function routesWhileAdding(claims, added: string[], declared: string[]) {
  const holds = added.map((text) => ({ project: "shop", rule: ruleOf(text), isNew: true }));
  const newClaims = declared.flatMap((text, index) => claimOf("shop", `new${index}`, text));
  const { routes } = buildRoutes([...claims, ...newClaims], holds);
  return withFormerRoutes(routes, () => holds.map(({ rule }) => routeName(rule)));
}

/** Returns the claims of the services that can get a route's requests. */
function servingClaims(route) {
  if (route === undefined || route.closed) return [];
  return [...new Set([...route.claims, ...servingClaims(route.former)])];
}

const CLIENTS = ["admins", "partners"].flatMap((users) =>
  ["/staff", "/all"].flatMap((session) =>
    ["::1/128", "::2/128"].map((address) => ({ users, session, address })),
  ),
);
const admits = ({ basicAuth, forwardAuth, allow }, { users, session, address }) =>
  (basicAuth ?? users) === users &&
  (forwardAuth?.uri ?? session) === session &&
  (allow?.includes(address) ?? true);

const protection = fc
  .tuple(
    fc.constantFrom("", "basic-auth=admins", "basic-auth=partners"),
    fc.constantFrom("", "forward-auth=sso.service:1/staff", "forward-auth=sso.service:1/all"),
    fc.constantFrom("", "allow=::1", "allow=::1,::2"),
  )
  .map((words) => words.join(" "));
const newRoute = fc.record({
  place: fc.constantFrom("a.x.test", "a.x.test/api", "a.x.test/api/v2", "*.x.test/api/v2"),
  options: protection,
  hasUnit: fc.boolean(),
});

it("lets no client reach a service whose own route refuses it", async () => {
  const newRoutes = fc.array(newRoute, { minLength: 1, maxLength: 3 });
  const property = fc.property(protection, protection, newRoutes, (ofWeb, ofApi, added) => {
    const claims = [
      ...claimOf("shop", "web", `*.x.test 1 ${ofWeb}`),
      ...claimOf("shop", "api", `*.x.test/api 1 ${ofApi}`),
    ];
    const textOf = ({ place, options }) => `${place} 1 ${options}`;
    const declared = added.filter(({ hasUnit }) => hasUnit);

    for (const route of routesWhileAdding(claims, added.map(textOf), declared.map(textOf))) {
      const admitted = CLIENTS.filter((client) => admits(route.rule, client));
      for (const { rule } of servingClaims(route).filter((claim) => claims.includes(claim))) {
        expect(admitted.filter((client) => !admits(rule, client))).toEqual([]);
      }
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

it.each([
  ["has no unit yet", false],
  ["has a unit", true],
])("gives a project that shares the wider route no passwords if the new one %s", (_, hasUnit) => {
  const added = ["x.test/admin 1 basic-auth=users"];
  const sharing = ["shop", "blog"].flatMap((name) => claimOf(name, name, "x.test 1 shared=yes"));
  for (const claims of [sharing, sharing.toReversed()]) {
    const [route] = routesWhileAdding(claims, added, hasUnit ? added : []);
    const services = servingClaims(route).map(({ compose }) => compose.service);
    expect(services).toEqual(hasUnit ? ["new0", "shop"] : ["shop"]);
  }
});

it("serves a new path whose users the same deployment gives to the wider route", () => {
  const claims = claimOf("shop", "web", "x.test 1 basic-auth=old");
  const added = ["x.test 1 basic-auth=next", "x.test/admin 1 basic-auth=next allow=::1"];
  const [route] = routesWhileAdding(claims, added, []);
  expect([servingClaims(route), route.rule.basicAuth]).toEqual([claims, "next"]);
});
