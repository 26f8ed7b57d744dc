import { describe, expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { recordsToSave } from "../../state/view/saved-records.js";
import { Registry } from "../../state/writes/registry.js";
import { ClusterRoutes } from "./cluster-routes.js";
import { claimsController } from "./controller/claims-controller.js";
import { INGRESS_FOLLOWERS, PROXY_TOPIC } from "./followers.js";
import { isRevoked, revocationKey } from "./revoked-routes.js";
import { routeFor, routeName } from "./route-table.js";

const file = (...rules: string[]) =>
  `[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${rules.map((rule) => `Ingress=${rule}\n`).join("")}`;

async function cluster() {
  const { view, models, store, keys, put } = await startImageState("m1");
  const routes = new ClusterRoutes(view, models);
  return {
    models,
    store,
    view,
    keys,
    put,
    damage: async (kind, name: string) =>
      view.reaches((await store.put(keys.of(kind, name), "{")).revision),
    submit: (name: string, content: string) => put("unit", name, { content, hash: content }),
    write: async (name: string, text: string) =>
      view.reaches((await store.put(keys.unit(name), text)).revision),
    routes: () => routes.table().routes,
    names: () => routes.table().routes.map(({ rule }) => routeName(rule)),
  };
}

it("gives a template without instances the routes that do not depend on one", async () => {
  const { submit, names, models } = await cluster();
  const content = file("a.test/admin 1 allow=::1", "%i.a.test 1");
  await submit("a@.service", content);
  expect(names()).toEqual(["a.test/admin"]);
  const { links } = INGRESS_FOLLOWERS.unit({ name: "a@.service", value: { content }, models });
  expect(links).toEqual([[PROXY_TOPIC, ["unit:a@.service"]]]);
});

it("gives a pod's template the routes of its containers", async () => {
  const { submit, routes } = await cluster();
  const container =
    "[X-Pod:Container]\nImage=a\nPod=p@.pod\n[X-Pod:X-Flotilla]\nIngress=a.test 1 allow=::1\n";
  await submit("p-pod@.service", `[Pod]\n[X-Pod-Container:a@.container]\n${container}`);
  expect(routes()).toMatchObject([{ claims: [{ owner: "a@.service" }] }]);
  expect(routes()[0].closed).toBeUndefined();
});

it("leaves an open route with the unit that took it from an idle template", async () => {
  const { submit, routes } = await cluster();
  await submit("blue@.service", file("a.test 1"));
  await submit("green@1.service", file("a.test 1"));
  expect(routes()).toMatchObject([{ claims: [{ owner: "green@.service" }] }]);
});

it("closes the route of a file with an option from a newer release", async () => {
  const { submit, routes } = await cluster();
  await submit("a.service", file("a.test/admin 1 tls=off passkey=yes allow=::1"));
  expect(routes()).toMatchObject([
    { rule: { path: "/admin", tls: "off", allow: ["::1/128"] }, closed: {} },
  ]);
});

it("keeps the routes of records that are damaged or newer", async () => {
  const { submit, write, names } = await cluster();
  await submit("a.service", file("a.test/a 1 allow=::1"));
  expect(names()).toEqual(["a.test/a"]);
  await write("a.service", "{");
  await write("b.service", JSON.stringify({ format: 99, content: file("a.test/b 1 allow=::1") }));
  expect(names()).toEqual(["a.test/a", "a.test/b"]);
});

it.each([
  ["allow=::1", "green@.service"],
  ["allow=::/0", "blue@.service"],
])(
  "gives an idle template's protected route, which another has with %s, to %s",
  async (option, owner) => {
    const { submit, routes } = await cluster();
    await submit("blue@.service", file("a.test 1 allow=::1"));
    await submit("green@1.service", file(`a.test 1 ${option}`));
    expect(routes()).toMatchObject([{ claims: [{ owner }] }]);
  },
);

const openIn = (routes) => routes.flatMap(({ rule, closed }) => (closed ? [] : routeName(rule)));

async function withUnreadableHold() {
  const state = await cluster();
  await state.submit("other.service", file("a.test 1", "b.test 1"));
  await state.submit("admin.service", file("a.test/admin 1 allow=::1"));
  const { rule } = state.routes().find((route) => route.rule.path === "/admin");
  await state.put("ingressHold", "shop", { deployment: "1", rules: [rule] });
  await state.submit("admin.service", file());
  expect(openIn(state.routes())).toEqual(["a.test", "b.test"]);
  await state.damage("ingressHold", "shop");
  return state;
}

it("closes the hosts of a hold that has become unreadable", async () => {
  const { routes } = await withUnreadableHold();
  expect(openIn(routes())).toEqual(["b.test"]);
});

it("closes all routes for a hold that it has never read, also after a reboot without the store", async () => {
  const { view, keys, models } = await withUnreadableHold();
  expect(openIn(new ClusterRoutes(view, models).table().routes)).toEqual([]);

  const planner = { globalUnits: () => [] };
  const rebooted = new ClusterView({ keys });
  rebooted.showSaved(
    recordsToSave({ view, keys, models, planner, machineId: "m1", hasStore: true }),
  );
  const { routes } = new ClusterRoutes(rebooted, models).table();
  expect(routes).toHaveLength(2);
  expect(openIn(routes)).toEqual([]);
});

it("closes the routes with allow= while the trusted proxies are unknown", async () => {
  const { submit, damage, routes } = await cluster();
  await submit("a.service", file("a.test 1", "a.test/admin 1 allow=10.0.0.0/8"));
  await damage("ingressProxySettings", "cluster");
  expect(openIn(routes())).toEqual(["a.test"]);
});

it("keeps a route revoked while its revocation is unreadable", async () => {
  const { submit, damage, routes, view } = await cluster();
  await submit("a.service", file("a.test redirect=https://b.test"));
  const [{ rule }] = routes();
  await damage("ingressRevocation", revocationKey(rule));
  expect(isRevoked(view, rule)).toBe(true);
});

describe("a unit whose record is garbage when the daemon starts", () => {
  async function withCopies() {
    const state = await cluster();
    const { store, keys, view, models, submit } = state;
    const leadership = (await store.put(keys.engine, "m1")).revision;
    const routes = new ClusterRoutes(view, models);
    await submit("site.service", file("a.test 1", "b.test 1"));
    await submit("admin.service", file("a.test/admin 1 allow=::1"));
    await submit("plain.service", file());
    const lead = () => claimsController({ store, keys, view, routes }).run(leadership);
    await lead();
    return { ...state, lead, restarted: () => new ClusterRoutes(view, models).table().routes };
  }
  const ADMIN = { host: "a.test", path: "/admin" };

  it("keeps its protected path, also under a new leader and after a reboot", async () => {
    const { view, keys, models, damage, lead, restarted } = await withCopies();
    await damage("unit", "admin.service");
    await lead();

    const planner = { globalUnits: () => [] };
    const rebooted = new ClusterView({ keys });
    rebooted.showSaved(
      recordsToSave({ view, keys, models, planner, machineId: "m1", hasStore: true }),
    );
    for (const routes of [restarted(), new ClusterRoutes(rebooted, models).table().routes]) {
      expect(routeFor(routes, ADMIN).rule).toMatchObject({ path: "/admin", allow: ["::1/128"] });
      expect(openIn(routes)).toEqual(["a.test/admin", "a.test", "b.test"]);
    }
  });

  it("closes nothing if it had no routes", async () => {
    const { damage, restarted } = await withCopies();
    await damage("unit", "plain.service");
    expect(openIn(restarted())).toEqual(["a.test/admin", "a.test", "b.test"]);
  });

  it("closes all routes if the copy of its claims is garbage too, until it is destroyed", async () => {
    const { store, keys, view, damage, lead, restarted } = await withCopies();
    await damage("unit", "admin.service");
    await damage("ingressClaims", "admin.service");
    await lead();
    expect(openIn(restarted())).toEqual([]);

    await new Registry({ store, keys, view }).destroy("admin.service");
    await lead();
    expect(openIn(restarted())).toEqual(["a.test", "b.test"]);
    expect(view.isAbsent("ingressClaims", "admin.service")).toBe(true);
  });

  it("does not get back a protection that it had given up", async () => {
    const { view, submit, lead } = await withCopies();
    const { revision } = view;
    await lead();
    expect(view.revision).toBe(revision);

    await submit("admin.service", file("a.test/admin 1"));
    await lead();
    expect([...view.records.ingressClaims.keys()]).toEqual([]);
  });
});
