import { expect, it } from "vitest";
import { startImageState } from "../../../../test/support/image-state.js";
import { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { resolveUnit } from "../../../state/units/unit-resolver.js";
import { ClusterRoutes } from "../cluster-routes.js";
import { ingressResolver } from "../resolver.js";
import { PortOwners } from "./port-owners.js";

const container = (...lines: string[]) => `[Container]\nImage=localhost/a\n${lines.join("\n")}\n`;
const onMachine = (id: string) => `[X-Fleet]\nMachineID=${id}`;
const route = (options = "") =>
  `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=a.test 1 ${options}\n`;
const [M1, M2] = ["1".repeat(32), "2".repeat(32)];

/** Starts a cluster with one route, whose first machine runs Caddy. */
async function startIngress(...machines: string[]) {
  const state = await startImageState(...machines);
  const { view, models, put } = state;
  await put("unit", "web.service", { content: route(), hash: "web" });
  await put("ingressProxy", M1, { http: ":80", https: ":443" });
  const resolvers = [ingressResolver(view, new ClusterRoutes(view, models))];
  const warnings = [];
  const submit = (content: string, submitter = {}) =>
    resolveUnit(resolvers, "proxy.service", content, (line) => warnings.push(line), submitter);
  const owners = new PortOwners({ ...state, planner: new ClusterPlanner(view, models) });
  return { put, submit, warnings, owners };
}

it.each(["80:80", "443:8443", "127.0.0.1:80:80", "79-81:79-81"])(
  "refuses to publish %s beside ingress",
  async (ports) => {
    const { submit } = await startIngress(M1);
    await expect(submit(container(`PublishPort=${ports}`))).rejects.toThrow(
      /^proxy.service: cannot publish port (80|443): ingress uses it$/,
    );
  },
);

it("accepts ports that do not get in the way of ingress", async () => {
  const { put, submit } = await startIngress(M1);
  await submit(container("PublishPort=8080:80", "PublishPort=443:443/udp", "PublishPort=80"));
  await put("networkPool", "lan", { pool: "subnet=192.0.2.0/24,driver=macvlan,parent=eth0" });
  await submit(container("Network=lan", "PublishPort=80:80"));
  await put("unit", "web.service", { content: route("tls=off"), hash: "web" });
  await submit(container("PublishPort=443:443"));
});

it("accepts the port in a deployment that removes the last route, and from its owner", async () => {
  const { put, submit } = await startIngress(M1);
  const content = container("PublishPort=80:80");
  await submit(content, { alongside: new Map([["web.service", undefined]]) });
  await put("unit", "proxy.service", { content, hash: "proxy" });
  await submit(container("PublishPort=80:8080"));
});

it("refuses only if the unit may run on a machine with ingress", async () => {
  const { submit, warnings } = await startIngress(M1, M2);
  await submit(container("PublishPort=80:80", onMachine(M2)));
  expect(warnings).toEqual([]);
  await expect(submit(container("PublishPort=80:80"))).rejects.toThrow(`uses it on ${M1}`);
  await expect(submit(container("PublishPort=80:80", onMachine(M1)))).rejects.toThrow("uses it");
});

it("counts a unit without a machine if it is about to be placed here", async () => {
  const { put, owners } = await startIngress(M1, M2);
  const unit = (machine: string) => ({
    content: `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nPort=80\n${onMachine(machine)}\n`,
    hash: machine,
  });
  await put("unit", "proxy.service", unit(M1));
  expect(owners.find([":80"])).toBeUndefined();
  await put("desired", "proxy.service", { state: "launched" });
  expect(owners.find([":443", ":80"])).toMatchObject({ address: ":80", via: "proxy.service" });
  await put("unit", "proxy.service", unit(M2));
  expect(owners.find([":80"])).toBeUndefined();
});

it("refuses a new route beside a project's proxy, unless the same request removes its port", async () => {
  const { view, models, put } = await startImageState(M1);
  const owner = { address: ":80", unit: "proxy@1.service", description: "service proxy" };
  const routes = new ClusterRoutes(view, models);
  const resolve = ingressResolver(view, routes, undefined, undefined, async () => ({ owner }));
  const modelOf = (content: string) => parseUnit("web.service", content).model;
  const submit = (more = {}) =>
    resolve({ name: "web.service", model: modelOf(route()), content: route(), pins: {}, ...more });
  const withProxy = (model) => ({ alongside: new Map([["proxy@.service", model]]) });

  await expect(submit()).rejects.toMatchObject({ hint: expect.stringContaining("service proxy") });
  await expect(submit({ project: "guest" })).rejects.toMatchObject({
    hint: expect.not.stringContaining("proxy"),
  });
  await expect(submit(withProxy(modelOf(container("PublishPort=80:80"))))).rejects.toThrow(":80");
  await submit(withProxy(modelOf(container("PublishPort=81:80"))));
  await submit(withProxy(undefined));

  await put("unit", "web.service", { content: route(), hash: "web" });
  await submit();
});
