import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { ClusterRoutes } from "./cluster-routes.js";
import { INGRESS_FOLLOWERS, PROXY_TOPIC } from "./followers.js";
import { routeName } from "./route-table.js";

const file = (...rules: string[]) =>
  `[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${rules.map((rule) => `Ingress=${rule}\n`).join("")}`;

async function cluster() {
  const { view, models, store, keys, put } = await startImageState("m1");
  const routes = new ClusterRoutes(view, models);
  return {
    models,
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
