import { ClientError } from "@flotilla/client";
import { importOneOff } from "@flotilla/internal/compose";
import { expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { logs as composeLogs } from "../compose/logs.js";
import { wait } from "../compose/wait.js";
import { restart, rm, start, stop } from "./lifecycle.js";
import { logs } from "./logs.js";
import { runUnit } from "./run-unit.js";

const replica = (service: string, more = {}) => ({
  name: `shop-${service}@1.service`,
  description: `Compose service ${service} of project shop`,
  hash: "1",
  desired: "launched",
  current: "launched",
  global: false,
  image: "app",
  target: "m1",
  mayRunOn: [more.target ?? "m1"],
  compose: { project: "shop", service },
  ...more,
});
const running = ({ name }) => ({
  name,
  machine: "m1",
  hash: "1",
  launched: true,
  active: "active",
  sub: "running",
  mainPid: 7,
});

/** A cluster whose containers stop as soon as they are asked to. */
function cluster(units, states = units.map(running), more = {}) {
  const reaches = units.map(({ name, compose, mayRunOn }) => ({
    name: `${compose?.service}-1`,
    unit: name,
    machines: mayRunOn,
    isReported: states.some((state) => state.name === name),
  }));
  const plan = { services: [], containers: [], warnings: [], reaches };
  const deployment = { phase: "done", services: [], containers: [], warnings: [] };
  const api = {
    units: async () => units,
    states: async () => states.filter(({ name }) => !stopped.has(name)),
    unit: async () => ({ content: "WaitFor=shop-db@.service started\n" }),
    put: async (name, { desired }) => desired === "loaded" && stopped.add(name),
    deployments: {
      plan: async () => plan,
      submit: vi.fn(async () => ({ deployment, plan })),
      follow: () => [deployment],
    },
    ...more,
  };
  const stopped = new Set<string>();
  const { context, printed } = contextOf(api);
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  return { invocation: { context, command, environment: {} }, api, stopped, printed };
}

it("has the planner restart only the named container, and does not stop it itself", async () => {
  const web = replica("web");
  const units = [web, replica("db", { desired: "loaded" })];
  const { invocation, api, stopped } = cluster(units, [running(web)]);
  await restart(invocation, ["shop-web-1"], {});
  expect(stopped).toEqual(new Set());
  expect(api.deployments.submit).toHaveBeenCalledExactlyOnceWith(
    "shop",
    expect.any(String),
    {
      request: { action: "restart", units: [web.name], scope: {} },
    },
    expect.anything(),
  );
});

it("refuses to remove a part of a pod before it stops that part", async () => {
  const pod = "shop-vpn-pod@1.service";
  const units = [replica("vpn", { pod }), replica("app", { pod })];
  const { invocation, stopped, printed } = cluster(units);
  await expect(rm(invocation, ["shop-app-1"], { force: true })).rejects.toThrow();
  expect(printed.join()).toContain("shop-app-1 alone: it shares a pod with shop-vpn-1");
  expect(stopped).toEqual(new Set());
});

/** The container's machine is down, and keeps it because of a volume. */
function withMachineDown() {
  return cluster([replica("web", { unplaced: "no machine", target: "m2" })], [], {
    downMachines: async () => [{ id: "m2", name: "server2" }],
  });
}

it("stores a stop that no machine confirms, and fails without printing the name", async () => {
  const { invocation, stopped, printed } = withMachineDown();
  await expect(stop(invocation, ["shop-web-1"], {})).rejects.toThrow(
    "cannot confirm the stop of shop-web-1: cannot reach server2",
  );
  expect(stopped).toEqual(new Set(["shop-web@1.service"]));
  expect(printed).toEqual([]);
});

it("keeps a container with --rm while its stop is not confirmed", async () => {
  const oneOff = { command: "docker", name: "web", isTemporary: true };
  const unit = replica("web", { oneOff, compose: undefined, target: "m2" });
  const { invocation, api } = cluster([unit], [], {
    downMachines: async () => [{ id: "m2", name: "server2" }],
    destroy: vi.fn(async () => Promise.reject(new Error("it was destroyed"))),
  });
  await expect(stop(invocation, ["web"], {})).rejects.toThrow("cannot confirm the stop of web");
  expect(api.destroy).not.toHaveBeenCalled();
});

it("does not stop a container whose machine cannot restart it", async () => {
  const { invocation, api, stopped } = withMachineDown();
  await expect(restart(invocation, ["shop-web-1"], {})).rejects.toThrow(
    "cannot restart shop-web-1: cannot reach server2",
  );
  expect(api.deployments.submit).not.toHaveBeenCalled();
  expect(stopped).toEqual(new Set());
});

it("prints an empty log for a container without a machine, unless it has had one", async () => {
  const departures = [];
  const { invocation } = cluster([replica("web", { target: undefined })], [], {
    journalBatches() {
      throw new ClientError("not-found", "unit is not scheduled to a machine");
    },
    explain: async () => ({ departures }),
  });
  await expect(logs(invocation, ["shop-web-1"], {})).resolves.toBeUndefined();
  departures.push({ machine: "m2", cause: "machine-down" });
  await expect(logs(invocation, ["shop-web-1"], {})).rejects.toThrow("not scheduled");
});

it("fails docker logs for the logging driver none, and warns in compose logs", async () => {
  const units = [replica("web", { discardsOutput: true })];
  const { invocation, printed } = cluster(units, undefined, {
    async *journalBatches() {},
    async *journal() {},
  });
  const message = "configured logging driver does not support reading";
  await expect(logs(invocation, ["shop-web-1"], {})).rejects.toThrow(message);
  await composeLogs(invocation, [], { tail: "all", logPrefix: true });
  expect(printed).toEqual([`warning: cannot read the logs of web-1: ${message}`]);
});

it("does not take a stopped container without a machine for one that has succeeded", async () => {
  const { invocation } = cluster([replica("web", { desired: "loaded" })], []);
  await expect(wait(invocation, ["web"], {})).rejects.toMatchObject({ exitCode: 1 });
});

it("does not take a stopped container for one that has succeeded after a reboot", async () => {
  const unit = replica("web", { desired: "loaded" });
  const state = { ...running(unit), launched: false, active: "inactive", sub: "dead", mainPid: 0 };
  const { invocation, printed } = cluster([unit], [state], { status: async () => [] });
  await expect(wait(invocation, ["web"], {})).rejects.toMatchObject({ exitCode: 1 });
  expect(printed.join()).toContain("no known exit code");
});

it("knows that a container has succeeded while its machine is down", async () => {
  const { invocation, printed } = cluster([replica("web", { exited: true })], []);
  await wait(invocation, ["web"], {});
  expect(printed).toEqual(['container "shop-web-1" exited with status code 0']);
});

it.each([start, restart])(
  "refuses a second run whose writes nothing would copy back",
  async (verb) => {
    const plan = { volumes: [], copies: [{ source: "/out", target: "/out", readOnly: false }] };
    const spec = { stem: "run-1", image: "app", command: [], options: {}, isAttached: true };
    const content = await runUnit({ warn() {} }, { ...spec, variables: {}, networks: [], plan });
    const oneOff = importOneOff("Docker container backup", content);
    const unit = replica("backup", { oneOff, compose: undefined, desired: "loaded" });
    const put = vi.fn(async () => Promise.reject(new Error("it was started")));
    const { invocation, printed } = cluster([unit], [], { put });
    await expect(verb(invocation, ["backup"], {})).rejects.toThrow();
    expect(put).not.toHaveBeenCalled();
    expect(printed.join()).toContain("cannot start backup again: it has only copies");
  },
);
