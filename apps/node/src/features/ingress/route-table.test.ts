import { readIngressRule } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { claimsOf } from "./claims.js";
import { protectionOf } from "./protection.js";
import { buildRoutes, routeName } from "./route-table.js";

/** Each line is a unit's name followed by its rule. */
function table(...lines) {
  const claims = lines.flatMap((line) => {
    const [unit, ...words] = line.split(" ");
    return claimsOf(`${unit}.service`, [readIngressRule(words)]);
  });
  return buildRoutes(claims);
}

it("orders exact hosts before wildcards, and longer paths first", () => {
  const { routes } = table("a *.x.test 1", "b z.x.test 1", "c z.x.test/a 1", "d z.x.test/a/b 1");
  expect(routes.map(({ rule }) => routeName(rule))).toEqual([
    "z.x.test/a/b",
    "z.x.test/a",
    "z.x.test",
    "*.x.test",
  ]);
});

it.each([
  [["web@1 x.test 1", "web@2 x.test 2"]],
  [["web@1 x.test 1 tls=off", "web@2 x.test 1"]],
  [["blue x.test 1 shared=yes", "green x.test 1 shared=yes"]],
])("balances over %j", (lines) => {
  expect(table(...lines)).toMatchObject({ routes: [{ claims: { length: 2 } }], conflicts: [] });
});

it.each([
  [["web@1 x.test 1", "web@2 x.test 1 basic-auth=users"]],
  [["web@1 x.test 1 basic-auth=users", "web@2 x.test 1"]],
])("protects a route while any instance asks for it: %j", (lines) => {
  expect(table(...lines).routes).toMatchObject([{ rule: { basicAuth: "users" } }]);
});

it.each([
  [["a@1 x.test 1", "b x.test 1"], "already served by a@.service"],
  [["a x.test/API 1", "b x.test/api/ 1"], "x.test/api is already served"],
  [["a x.test 1", "b x.test 1 shared=yes"], "already served"],
  [["a x.test 1", "a x.test 2"], "declared twice"],
  [["a x.test/a 1 shared=yes", "b x.test/a 1 shared=yes strip=yes"], "another strip="],
  [["a x.test 1 shared=yes", "b x.test 1 shared=yes compress=yes"], "other options"],
  [["a x.test 1", "b x.test 1 allow=::1"], "already served"],
])("keeps the older of %j", (lines, message) => {
  const { routes, conflicts } = table(...lines);
  expect(routes).toEqual(table(lines[0]).routes);
  expect(conflicts).toMatchObject([{ message: expect.stringContaining(message) }]);
});

it.each([
  ["web", true],
  ["api", false],
])("mentions !override if another project's %s has web's route: %s", (service, isMentioned) => {
  const claimOf = (compose) =>
    claimsOf(`${compose.project}.service`, [readIngressRule(["x.test", "1"])], { compose });
  const services = [
    { project: "shop", service },
    { project: "staging", service: "web" },
  ];
  const [{ hint }] = buildRoutes(services.flatMap(claimOf)).conflicts;
  expect(hint.includes("ingress: !override")).toBe(isMentioned);
});

it.each([
  [["a x.test 1", "b x.test/b 1 tls=off allow=::1"], "serves x.test with tls=auto"],
  [["a x.test 1 cert=c", "a x.test/b 1 cert=d allow=::1"], "with cert=c key=c"],
])("closes the younger path of %j, so that the older gets none of its requests", (lines, text) => {
  const { routes, conflicts } = table(...lines);
  const message = expect.stringContaining(text);
  const { tls } = routes[1].rule;
  expect(routes[0]).toMatchObject({ rule: { path: "/b", tls }, closed: { message } });
  expect(conflicts).toMatchObject([{ message }]);
});

it.each([
  ["allow=::1", "basic-auth=users", { allow: ["::1/128"], basicAuth: "users" }],
  ["allow=10.0.0.0/8,::1", "allow=10.1.0.0/16,192.0.2.1", { allow: ["10.1.0.0/16"] }],
  ["allow=10.0.0.0/8", "allow=::/0", { allow: [] }],
])("applies both %s and %s during a change", (old, next, rule) => {
  expect(table(`web@1 x.test 1 ${old}`, `web@2 x.test 1 ${next}`).routes).toMatchObject([{ rule }]);
  const shared = table(`a x.test 1 shared=yes ${old}`, `b x.test 1 shared=yes ${next}`);
  expect(shared.routes).toMatchObject([{ rule }]);
});

it.each([
  ["flotilla-ingress-dashboard x.test 1", "app x.test/app 1", "is the dashboard's host name"],
  ["app x.test/app 1", "flotilla-ingress-dashboard x.test 1", "is already served by app.service"],
])("shares no host name between %j and %j", (first, second, message) => {
  const { routes, conflicts } = table(first, second);
  expect(conflicts).toMatchObject([{ message: `x.test ${message}` }]);
  expect(routes.filter(({ closed }) => closed === undefined)).toHaveLength(1);
});

describe("the hold of a new route", () => {
  /** Each claim is `PROJECT SERVICE RULE`. The holds are those of project shop. */
  function routesWith(claimLines: string[], holdLines: string[]) {
    const claims = claimLines.flatMap((line) => {
      const [project, service, ...words] = line.split(" ");
      const compose = { project, service };
      return claimsOf(`${service}.service`, [readIngressRule(words)], { compose });
    });
    const holds = holdLines.map((line) => {
      return { project: "shop", rule: readIngressRule(line.split(" ")), isNew: true };
    });
    return buildRoutes(claims, holds).routes;
  }
  const summary = ({ rule, claims, closed }) =>
    [routeName(rule), closed ? "closed" : claims[0].compose.service, ...protectionOf(rule)].join(
      " ",
    );

  it("leaves each path of a wildcard its service and its protection", () => {
    const routes = routesWith(
      ["shop web *.x.test 1", "shop api *.x.test/api 1 allow=::1", "blog wp *.x.test/blog 1"],
      ["a.x.test 1 basic-auth=users"],
    );
    expect(routes.slice(0, 3).map(summary)).toEqual([
      "a.x.test/blog closed basic-auth",
      "a.x.test/api api allow basic-auth",
      "a.x.test web basic-auth",
    ]);
  });

  it("gives another project no passwords", () => {
    const [held] = routesWith(["blog wp x.test 1"], ["x.test/admin 1 basic-auth=users"]);
    expect(summary(held)).toBe("x.test/admin closed basic-auth");
  });

  it("opens no path that a wider hold protects, in either order", () => {
    const holds = ["a.x.test 1 basic-auth=users", "*.x.test/admin 1 allow=::1"];
    for (const ordered of [holds, holds.toReversed()]) {
      const [first] = routesWith(["shop web *.x.test 1"], ordered);
      expect(summary(first)).toBe("a.x.test/admin web allow basic-auth");
    }
  });

  it("keeps the options of the wider route, and admits only the clients of both", () => {
    const [{ rule }] = routesWith(
      ["shop web x.test/app 1 tls=off strip=yes protocol=h2c allow=10.0.0.0/8,::1"],
      ["x.test/app/admin 2 allow=10.1.0.0/16,192.0.2.1"],
    );
    expect(rule).toMatchObject({ tls: "off", protocol: "h2c", stripPath: "/app" });
    expect(rule.allow).toEqual(["10.1.0.0/16"]);
  });
});
