// The commands against a manager of release 05786415, which runs deployments but has no queue.
import { ClientError } from "@flotilla/client";
import { Command } from "commander";
import { expect, it } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { submitInTurn } from "../deployment/submit.js";
import { kill } from "../kill.js";
import { rm } from "../rm.js";
// The commands load it on demand, which would count towards the time limit of the first test.
import "./index.js";

const refuse = (code: string) => () => Promise.reject(new ClientError(code, code));

/** `web` runs and `old` is stopped. `calls` has the changes that the CLI has asked for. */
function olderCluster() {
  const calls: string[] = [];
  const unit = (service: string, replica: string, desired: string) => ({
    name: `shop-${service}@${replica}.service`,
    description: "",
    hash: "1",
    target: "m",
    desired,
    current: desired,
    compose: { project: "shop", service },
  });
  let units = [
    ...[unit("web", "", "inactive"), unit("web", "1", "launched")],
    ...[unit("old", "", "inactive"), unit("old", "1", "loaded")],
  ];
  const stateOf = ({ name, desired }) => ({
    name,
    machine: "m",
    hash: "1",
    launched: desired === "launched",
    ...(desired === "launched"
      ? { active: "active", sub: "running", mainPid: 7 }
      : { active: "inactive", sub: "dead", mainPid: 0 }),
  });
  const done = { project: "shop", phase: "done", warnings: [], services: [], containers: [] };
  const deployments = {
    kill: refuse("not-found"),
    awaitTurn: refuse("not-found"),
    plan: refuse("bad-request"),
    list: async () => [],
    follow: () => [done],
    async submit(_project, _id, { request }) {
      calls.push(`submit ${JSON.stringify(request)}`);
      return { deployment: done, plan: { services: [], containers: [], warnings: [] } };
    },
  };
  const { context, printed } = contextOf({
    deployments,
    units: async () => units,
    states: async () => units.filter(({ desired }) => desired !== "inactive").map(stateOf),
    findUnit: async () => ({ content: "" }),
    containers: { kill: async (name, signal) => void calls.push(`${signal} ${name}`) },
    async put(name, { desired }) {
      calls.push(`${desired} ${name}`);
      units = units.map((one) => (one.name === name ? { ...one, desired } : one));
    },
    async destroy(name) {
      calls.push(`destroy ${name}`);
      units = units.filter((one) => one.name !== name);
    },
  });
  const environment = { COMPOSE_PROJECT_NAME: "shop" };
  const invocation = { context, command: new Command(), environment };
  return { invocation, context, deployments, calls, printed };
}

it.each([
  ["HUP", ["SIGHUP shop-web@1.service"], "  web-1: sent SIGHUP"],
  ["KILL", ["SIGKILL shop-web@1.service", "loaded shop-web@1.service"], "  web-1: stopped"],
])("sends the signal %s itself", async (signal, expected, line) => {
  const { invocation, calls, printed } = olderCluster();
  await kill(invocation, [], { signal });
  expect([calls, printed]).toEqual([expected, [line]]);
});

it("removes the stopped containers itself, and has the manager clean up", async () => {
  const { invocation, calls, printed } = olderCluster();
  await rm(invocation, [], { force: true });
  expect(calls.toSorted()).toEqual([
    "destroy shop-old@.service",
    "destroy shop-old@1.service",
    'submit {"action":"down","services":[]}',
  ]);
  expect(printed).toEqual(["Going to remove old-1", "  old-1: removed"]);
});

it("waits for the active deployment without a queue", async () => {
  const { context, deployments, calls, printed } = olderCluster();
  const { submit } = deployments;
  const other = { id: "other", action: "up", author: "ci", at: 0, phase: "running" };
  deployments.submit = refuse("deployment-in-progress");
  deployments.list = async () => [other];
  deployments.follow = (_project, id) => {
    calls.push(`follow ${id}`);
    deployments.submit = submit;
    return [];
  };
  await submitInTurn(context, "shop", { action: "stop" });
  expect(calls).toEqual(["follow other", 'submit {"action":"stop"}']);
  expect(printed[0]).toContain("Waiting for the up that ci began");
});
