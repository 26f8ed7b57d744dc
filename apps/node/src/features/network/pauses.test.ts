import { expect, it } from "vitest";
import { Pauses } from "./pauses.js";

const SERVICE = "10.210.240.1";
const PORT = { host: 5432, container: 5432, count: 1, protocol: "tcp" };
const networks = [{ name: "shop", aliases: ["db"] }];
const serviceAddress = new Map([["shop/db", { value: { address: SERVICE } }]]);
const replacement = { unit: "db@1.service", machine: "m1", record: { networks } };

const container = (more = {}) => ({
  unit: "db@1.service",
  machine: "m1",
  address: "10.210.0.2",
  networks,
  ports: [PORT],
  healthy: false,
  ...more,
});

function on(machine: string) {
  const pauses = new Pauses(machine, 30_000);
  const cluster = { view: { records: { serviceAddress } }, unreachable: new Set() };
  const plan = (attachments, { nowMs = 0, replacements = [replacement] } = {}) =>
    pauses.plan({ ...cluster, attachments, replacements, nowMs });
  return { pauses, plan };
}

it("pauses from the withdrawal until the successor is healthy", () => {
  const { plan } = on("m1");
  const paused = [
    {
      addresses: [SERVICE],
      ports: expect.arrayContaining([PORT]),
      untilMs: 335_000,
      waitMs: 30_000,
    },
  ];
  const successor = { address: "10.210.0.3" };
  expect(plan([container({ healthy: true })])).toEqual([]);
  expect(plan([container()], { nowMs: 5_000 })).toMatchObject(paused);
  expect(plan([], { nowMs: 6_000 })).toMatchObject(paused);
  expect(plan([container(successor)], { nowMs: 7_000 })).toMatchObject(paused);
  expect(plan([container({ ...successor, healthy: true })], { nowMs: 8_000 })).toEqual([]);
});

it("pauses nothing for a container that has stopped or crashed", () => {
  expect(on("m1").plan([container()], { replacements: [] })).toEqual([]);
});

it("ends at the time limit, and begins again only for another replacement", () => {
  const { plan } = on("m2");
  expect(plan([])).toHaveLength(1);
  expect(plan([], { nowMs: 329_000 })).toHaveLength(1);
  expect(plan([], { nowMs: 330_000 })).toEqual([]);
  expect(plan([], { nowMs: 331_000 })).toEqual([]);
  plan([], { replacements: [] });
  expect(plan([], { nowMs: 400_000 })).toMatchObject([{ untilMs: 730_000 }]);
});

it("pauses only the container's own ports while another replica serves", () => {
  const all = [container(), container({ unit: "db@2.service", machine: "m2", healthy: true })];
  expect(on("m1").plan(all)).toMatchObject([{ addresses: [] }]);
  expect(on("m2").plan(all)).toEqual([]);
});

it("leaves a port to the unit that has taken it over", () => {
  const { plan } = on("m1");
  plan([container()]);
  const other = container({ unit: "other.service", networks: [], healthy: true });
  expect(plan([other])).toMatchObject([{ addresses: [SERVICE], ports: [] }]);
});

it("lets peers reach a successor that listens but stays unhealthy", () => {
  expect(on("m1").plan([container({ listens: true })])).toEqual([]);
});

it("pauses a fixed address while no container has it", () => {
  const { plan } = on("m2");
  plan([container({ networks: [{ ...networks[0], own: { address: "192.0.2.9" } }] })]);
  expect(plan([])).toMatchObject([{ addresses: [SERVICE, "192.0.2.9"], ports: [] }]);
});

it("closes a pod to other machines when one of its containers is about to stop", () => {
  const { pauses, plan } = on("m1");
  const pod = "db-pod@1.service";
  const replacements = [{ ...replacement, record: { networks, pod } }];
  expect(plan([container({ unit: pod })], { replacements })).toMatchObject([{ containers: [] }]);
  pauses.closeToOtherMachines(pod);
  expect(plan([], { replacements })).toMatchObject([{ containers: ["10.210.0.2"] }]);
});

it("leaves addresses to the unit that has taken them over", () => {
  const { pauses, plan } = on("m1");
  const own = { address: "192.0.2.9" };
  plan([container({ networks: [{ ...networks[0], own }] })]);
  pauses.closeToOtherMachines(replacement.unit);
  const joined = [{ name: "shop", aliases: [], own }];
  const other = container({ unit: "other.service", networks: joined, healthy: true });
  expect(plan([other])).toMatchObject([{ addresses: [SERVICE], containers: [] }]);
});
