import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { differingAddresses } from "../verify/addresses.js";
import { planIdentities } from "./identities.js";

const unit = "app-web@1.service";
const network = { network: { Name: "net" }, members: {}, pool: { subnet: "172.18.0.0/16" } };

function plan(name, Networks, { service = {}, ...facts } = {}) {
  const container = dockerContainer("app/web", { Name: `/${name}`, NetworkSettings: { Networks } });
  const pair = { project: "app", service: "web", unit, container, content: "[Container]\nImage=a" };
  const project = { name: "app", services: { web: service } };
  const all = { networks: [network], ...facts };
  const { identities, rows } = planIdentities(project, [pair], all);
  return { kept: identities[unit], notes: rows.map(({ text }) => text) };
}

it("keeps a name that no other replica can get", () => {
  expect(plan("app_web_1", {})).toEqual({ kept: { name: "app_web_1", addresses: {} }, notes: [] });
  expect(plan("app-web-1", {})).toEqual({ notes: [] });
  expect(plan("given", {}, { service: { container_name: "given" } })).toEqual({ notes: [] });
  expect(plan("app-web-3", {})).toEqual({ notes: ["app-web-3 gets the name app-web-1"] });
});

it("keeps a dynamic address, and leaves a fixed one to the file", () => {
  const net = { IPAddress: "172.18.0.2" };
  expect(plan("app-web-1", { net })).toEqual({
    kept: { addresses: { net: "172.18.0.2" } },
    notes: [],
  });
  const fixed = { ...net, IPAMConfig: { IPv4Address: "172.18.0.2" } };
  expect(plan("app-web-1", { net: fixed })).toEqual({ notes: [] });
});

const members = { other: { IPAMConfig: { IPv4Address: "172.18.0.2" } } };

it.each([
  ["default bridge", { bridge: { IPAddress: "172.17.0.2" } }, {}],
  ["IPv4 only", { net: { GlobalIPv6Address: "fd00::2" } }, {}],
  ["other addresses", { net: { IPAddress: "172.19.0.2" } }, {}],
  ["fixed one", { net: { IPAddress: "172.18.0.2" } }, { networks: [{ ...network, members }] }],
])("names an address that is lost: %s", (reason, networks, facts) => {
  expect(plan("app-web-1", networks, facts)).toEqual({ notes: [expect.stringContaining(reason)] });
});

it("verifies the addresses that it keeps", async () => {
  const attachments = [{ unit, networks: [{ name: "net", own: { address: "172.18.0.2" } }] }];
  const api = { network: async () => ({ attachments }) };
  const verify = (net) =>
    differingAddresses(api, [{ identities: { [unit]: { addresses: { net } } } }]);
  expect(await verify("172.18.0.2")).toEqual([]);
  expect(await verify("172.18.0.3")).toEqual([expect.stringContaining("instead of 172.18.0.3")]);
});
