import { expect, it } from "vitest";
import { hostStateOf } from "./host-state.js";

const recordsOf = (values: object) =>
  new Map(Object.entries(values).map(([key, value]) => [key, { value }]));
const peer = { endpoint: "192.0.2.1", addresses: [], controlPorts: [], routes: [] };
const db = (address: string, healthy = true) => ({
  address,
  networks: [{ name: "n", aliases: ["db"], internal: false }],
  ports: [],
  healthy,
});

/** The state of machine `a`. `b` and `c` are up, and `d` is down. */
function stateWith(attachments: object, unreachable: string[] = [], knownSubnets: string[] = []) {
  const subnets = ["a", "b", "c", "d"].map((id, i) => [id, { subnet: `10.210.${i}.0/24` }]);
  const view = {
    machines: recordsOf({
      b: { api: "" },
      c: { ip: "192.0.2.3", api: "https://192.0.2.33:49153" },
    }),
    records: {
      networkSettings: recordsOf({ cluster: { range: "10.210.0.0/16", backend: "vxlan" } }),
      subnet: recordsOf(Object.fromEntries(subnets)),
      networkPeer: recordsOf({ b: { ...peer, addresses: ["198.51.100.2"], controlPorts: [2379] } }),
      member: recordsOf({}),
      trial: recordsOf({}),
      underlayLink: recordsOf({}),
      attachment: recordsOf(attachments),
      serviceAddress: recordsOf({ "n/db": { address: "10.210.240.1" } }),
    },
  };
  const local = { machineId: "a", peer, attachments: [], storeEndpoints: [], knownSubnets };
  return hostStateOf(view as never, { ...local, unreachable: new Set(unreachable) })!;
}

const [B, C] = ["10.210.1.2", "10.210.2.2"];

it.each([
  ["healthy instances", { "x/b": db(B), "x/c": db(C, false) }, [], [B]],
  ["running ones if none is healthy", { "x/b": db(B, false), "x/c": db(C, false) }, [], [B, C]],
  ["reachable ones", { "x/b": db(B), "x/c": db(C, false) }, ["b"], [C]],
  ["unreachable ones if there are no others", { "x/b": db(B) }, ["b"], [B]],
  ["none on a dead machine", { "x/d": db("10.210.3.2") }, [], []],
  ["none outside their machine's subnet", { "x/b": db(C), "y/b": db("10.210.1.1") }, [], []],
])("a service's backends are %s", (_, attachments, unreachable, backends) => {
  expect(stateWith(attachments, unreachable).services).toEqual([
    { address: "10.210.240.1", backends },
  ]);
});

it("protects every address of a peer, and the API of a machine without networking", () => {
  expect(stateWith({}).protectedEndpoints.map(({ address, port }) => `${address}:${port}`)).toEqual(
    ["192.0.2.1:2379", "198.51.100.2:2379", "192.0.2.3:49153", "192.0.2.33:49153"],
  );
});

it("reserves no subnet that has the address of another machine", () => {
  const { reservedSubnets } = stateWith({}, [], ["198.51.100.0/24", "172.18.0.0/16"]);
  expect(reservedSubnets).toEqual(["172.18.0.0/16"]);
});
