import { describe, expect, it } from "vitest";
import { clusterFindings } from "./findings.js";
import { checkJoinEncrypts } from "./join-guard.js";
import { chooseTunnel, tunnelMachines } from "./tunnel-choice.js";

const machine = (id: string, changes = {}) => ({
  id,
  name: id,
  isManager: true,
  hasNetwork: true,
  wireguard: "kernel",
  isConnected: true,
  ...changes,
});
const NONE = { wireguard: undefined };
const GO = { wireguard: "wireguard-go" };
const NEW = { isConnected: false };
const WORKER_VXLAN = { isManager: false, option: "vxlan" };
const WIREGUARD = { backend: "wireguard" };
/** The record of 0.7.0, which does not say why. */
const VXLAN = { backend: "vxlan" };
const CHOSEN = { backend: "vxlan", vxlanChosenBy: "a" };

it.each([
  ["encrypts with wireguard-go", undefined, [GO, GO], WIREGUARD],
  ["does not fall back for a new machine", WIREGUARD, [{}, { ...NONE, ...NEW }], WIREGUARD],
  ["does not fall back for a machine that loses WireGuard", WIREGUARD, [{}, NONE], WIREGUARD],
  ["ignores a worker's vxlan", WIREGUARD, [{}, WORKER_VXLAN], WIREGUARD],
  ["records a manager's vxlan", WIREGUARD, [{ option: "vxlan" }, NONE], CHOSEN],
  ["lets wireguard overrule it", CHOSEN, [{ option: "vxlan" }, { option: "wireguard" }], WIREGUARD],
  ["ends the choice with its option", CHOSEN, [{}, {}], WIREGUARD],
  ["cuts nobody off when the choice ends", CHOSEN, [{}, NONE], VXLAN],
  ["keeps the fallback of 0.7.0", VXLAN, [{}, NONE], VXLAN],
  ["does not move it to wireguard-go", VXLAN, [{}, GO], VXLAN],
  ["keeps the VXLAN of a 0.7.0 worker", VXLAN, [{}, WORKER_VXLAN], VXLAN],
  ["ends the fallback once all kernels can encrypt", VXLAN, [{}, {}], WIREGUARD],
  ["leaves a single machine of 0.7.0 as it is", VXLAN, [NONE], VXLAN],
  ["encrypts towards its first peer", VXLAN, [GO, { ...GO, ...NEW }], WIREGUARD],
])("%s", (_, current, changes, expected) => {
  const machines = changes.map((each, i) => machine("ab"[i], each));
  expect(chooseTunnel(current, machines)).toEqual(expected);
});

it("keeps the choice of a manager that was removed", () => {
  expect(chooseTunnel(CHOSEN, [machine("b"), machine("c")])).toEqual(CHOSEN);
});

const recordsOf = (values: object) =>
  new Map(Object.entries(values).map(([key, value]) => [key, { value }]));

function viewOf(tunnel: object, peers: object) {
  const subnets = Object.keys(peers).map((id, i) => [id, { subnet: `10.210.${i}.0/24` }]);
  const records = {
    networkSettings: recordsOf({ cluster: { range: "10.210.0.0/16", ...tunnel } }),
    networkPeer: recordsOf(peers),
    subnet: recordsOf(Object.fromEntries(subnets)),
    member: recordsOf({ a: { name: "a", role: "manager" }, b: { name: "b", role: "worker" } }),
  };
  return { records, machines: new Map() };
}

it("takes the choice from a leader without container networks, but not from a worker", () => {
  const view = viewOf(WIREGUARD, { b: { requiredBackend: "vxlan" } });
  const under = (option) =>
    tunnelMachines(view, { machineId: "a", config: { name: "a", "network-backend": option } });
  expect(chooseTunnel(WIREGUARD, under("auto"))).toEqual(WIREGUARD);
  expect(chooseTunnel(WIREGUARD, under("vxlan"))).toEqual(CHOSEN);
});

it("reports a VXLAN that nobody has chosen as an error, also if no machine has WireGuard", () => {
  const findings = (tunnel, peers) =>
    clusterFindings(viewOf(tunnel, peers)).map((one) => `${one.severity} ${one.code} ${one.where}`);
  expect(findings(VXLAN, { a: {}, b: {} })).toEqual([
    "error network-unencrypted a",
    "error network-unencrypted b",
  ]);
  expect(findings(CHOSEN, { a: {}, b: {} })).toEqual([]);
  expect(findings(VXLAN, { a: {} })).toEqual([]);
});

describe("a join", () => {
  const join = (current, changes, tunnel, role = "worker") => {
    const machines = changes.map((each, i) => machine("ab"[i], each));
    return () => checkJoinEncrypts(current, machines, { id: "new", name: "new", role, tunnel });
  };

  it.each([
    ["with wireguard-go", WIREGUARD, [{}], GO],
    ["without WireGuard if an admin has chosen VXLAN", CHOSEN, [{ option: "vxlan" }], NONE],
    ["without container networks", VXLAN, [NONE, NONE], undefined],
    ["as the only machine with networks", undefined, [{ ...NONE, hasNetwork: false }], NONE],
  ])("is admitted %s", (_, current, changes, tunnel) => {
    expect(join(current, changes, tunnel)).not.toThrow();
  });

  it.each([
    [WIREGUARD, [{}], NONE, /missing on new$/],
    [VXLAN, [NONE], GO, /missing on a$/],
    [VXLAN, [{}, GO], GO, /no admin has chosen/],
    [WIREGUARD, [{}], { ...GO, option: "vxlan" }, /requires encryption/],
  ])("is refused by a cluster with %j and %j if it has %j", (current, changes, tunnel, reason) => {
    expect(join(current, changes, tunnel)).toThrow(reason);
  });

  it("may choose VXLAN as a manager", () => {
    expect(join(WIREGUARD, [{}], { option: "vxlan" }, "manager")).not.toThrow();
  });
});
