import { ClientError } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { awaitCleanup } from "../await-cleanup.js";
import { createVolumes } from "../data/create-volumes.js";
import { StoredFiles } from "../project/stored-files.js";
import { uploadOf } from "../up/upload.js";
import { runPipeline } from "./run-pipeline.js";

const NEVER = new Promise(() => {});
const REQUEST = { action: "up" };

/** Returns a context whose cluster records its requests in `steps`. `overrides` replace its answers. */
function recording(overrides = {}, consent = new Consent()) {
  const steps: string[] = [];
  const done = { project: "shop", id: "1", phase: "done", warnings: [], services: [] };
  const answers = {
    list: () => [],
    awaitTurn: () => ({ isNext: true }),
    leaveQueue: () => undefined,
    prepare: () => ({ phase: "preparing" }),
    submit: () => ({ deployment: done, plan: { warnings: [] } }),
    start: () => undefined,
    cancel: () => undefined,
    ...overrides,
  };
  const deployments = { follow: () => [done] };
  for (const [name, answer] of Object.entries(answers)) {
    deployments[name] = vi.fn(async (_project, _id, body) => {
      steps.push(body?.failed ? "report" : name);
      return answer();
    });
  }
  const context = { api: { deployments }, consent, warn() {}, report() {} };
  return { context, steps, deployments };
}

function sourceOf(plan, kind = "release") {
  return { kind, project: () => "shop", plan };
}

const fail = () => Promise.reject(new Error("typo"));

it("uploads only while the project is reserved, and starts once its volumes are filled", async () => {
  const { context, steps, deployments } = recording({ list: () => [{ id: "0", phase: "done" }] });
  const upload = { send: async () => steps.push("send"), fill: async () => steps.push("fill") };
  const source = sourceOf(async () => ({ request: REQUEST, upload }));
  const { deployment } = await runPipeline(context, source, "follow");
  expect(steps).toEqual(["list", "prepare", "send", "submit", "fill", "start"]);
  expect(deployments.prepare.mock.calls[0][2]).toEqual({ after: "0" });
  expect(deployments.submit.mock.calls[0][2]).toEqual({ request: REQUEST, hold: true });
  expect(deployment.phase).toBe("done");
});

it("plans again after it has waited for another deployment", async () => {
  const lists = [[{ id: "0", phase: "running" }], [{ id: "0", phase: "done" }]];
  const { context, steps, deployments } = recording({ list: () => lists.shift() });
  const plan = vi.fn(async () => ({ request: REQUEST }));
  await runPipeline(context, sourceOf(plan), "submit");
  expect(steps).toEqual(["list", "awaitTurn", "list", "submit"]);
  expect(plan).toHaveBeenCalledTimes(2);
  expect(deployments.submit.mock.calls[0][2]).toEqual({ request: REQUEST, after: "0" });
});

it.each([
  [["deployments", "releases"], { provenance: { commit: "1234567", message: "Fix it" } }],
  [["deployments"], {}],
])("sends the commit and the message to managers with %j", async (capabilities, expected) => {
  const { context, deployments } = recording();
  context.api.machines = async () => [{ name: "m1", capabilities }];
  const release = { directory: "/", checkout: { commit: "1234567" }, message: "Fix it" };
  await runPipeline(
    context,
    sourceOf(async () => ({ request: REQUEST, release })),
    "submit",
  );
  expect(deployments.submit.mock.calls[0][2].request).toEqual({ ...REQUEST, ...expected });
});

it("rejects after the rollback of an atomic deployment has ended", async () => {
  const { context, deployments } = recording();
  const common = { warnings: [], services: [] };
  const failure = { message: "worker keeps exiting" };
  const failed = { ...common, phase: "failed", failure, undo: { deployment: "1-undo" } };
  deployments.follow = (_project, id) => [id === "1" ? failed : { ...common, id, phase: "done" }];
  const source = sourceOf(async () => ({ request: REQUEST }));
  await expect(runPipeline(context, source, "follow")).rejects.toMatchObject({
    ...failure,
    code: "deployment-failed",
    rollback: { id: "1-undo", phase: "done" },
  });
});

const LOSS = {
  name: "abandoned-data:db",
  code: "abandoned-data",
  class: "loses-data",
  message: "",
};

it.each([
  ["its plan", fail, ["list", "report"]],
  ["a consequence", async () => ({ request: REQUEST, consequences: [LOSS] }), ["list", "report"]],
  ["its records", async () => ({ request: REQUEST, onAccepted: fail }), ["list", "report"]],
  [
    "its upload",
    async () => ({ request: REQUEST, upload: { send: fail } }),
    ["list", "prepare", "cancel"],
  ],
])("lets the cluster know of a release that fails in %s", async (_, plan, expected) => {
  const { context, steps } = recording();
  await expect(runPipeline(context, sourceOf(plan), "follow")).rejects.toThrow();
  expect(steps).toEqual(expected);
});

it("reports neither a dry run nor an operation as a failed release", async () => {
  const { context, steps } = recording();
  await expect(runPipeline(context, sourceOf(fail), "plan")).rejects.toThrow("typo");
  await expect(runPipeline(context, sourceOf(fail, "operation"), "follow")).rejects.toThrow("typo");
  expect(steps).toEqual([]);
});

it("repeats a refused request under a new ID once its consequence is accepted", async () => {
  const refusals = [new ClientError("not-accepted", "refused", { consequences: [LOSS] })];
  const submit = () => (refusals.length > 0 ? Promise.reject(refusals.pop()) : { plan: {} });
  const { context, deployments } = recording({ submit }, new Consent({ ask: async () => true }));
  const source = sourceOf(async () => ({ request: { action: "down" } }), "operation");
  await runPipeline(context, source, "submit");
  const [[, firstId], [, secondId, body]] = deployments.submit.mock.calls;
  expect(secondId).not.toBe(firstId);
  expect(body).toEqual({ request: { action: "down" }, accept: [LOSS.name] });
});

/** Submits an `up` with a secret and a linked path, and aborts it during the request `hung`. */
async function abortDuring(hung: string) {
  const controller = new AbortController();
  const request =
    (name) =>
    async (...input) => {
      if (name !== hung) return {};
      controller.abort("enough");
      return abortable(NEVER, input.at(-1).signal);
    };
  const cancel = vi.fn(async () => undefined);
  const api = {
    deployments: {
      list: async () => [],
      prepare: request("prepare"),
      submit: async () => ({ plan: {} }),
      start: request("start"),
      cancel,
    },
    secrets: { list: async () => [], set: request("set") },
    volumes: { link: request("link"), relocate: request("relocate") },
  };
  const context = {
    api,
    signal: controller.signal,
    callerSignal: controller.signal,
    consent: new Consent(),
  };
  const binds = [{ isNew: true, volume: "data", linksOn: "m1", linkedPath: "/a", relocation: {} }];
  const read = {
    services: [{ files: [{ kind: "secret", name: "key", value: "" }] }],
    stored: await StoredFiles.open(api, "shop"),
    data: { createVolumes: () => createVolumes(context, binds, { groups: [] }, {}) },
  };
  const plan = { project: "shop", services: [], images: [], uploads: [], binds };
  const upload = uploadOf({ read, plan, request: REQUEST }, {});
  const source = sourceOf(async () => ({ request: REQUEST, upload }));
  return { cancel, result: runPipeline(context, source, "submit") };
}

it.each(["prepare", "set", "link", "relocate", "start"])(
  "frees the project on an abort while %s gets no response",
  async (hung) => {
    const { result, cancel } = await abortDuring(hung);
    await expect(result).rejects.toBe("enough");
    expect(cancel.mock.calls).toEqual([["shop", expect.any(String)]]);
  },
);

it.each([
  ["cancelled", { name: "DeployError", code: "cancelled", message: "refused" }],
  ["preparing", { name: "ClientError", code: "project-conflict" }],
])("explains a conflict while the reservation is %s", async (phase, expected) => {
  const submit = () => Promise.reject(new ClientError("project-conflict", "refused"));
  const { context } = recording({ prepare: () => ({ phase }), submit });
  const source = sourceOf(async () => ({ request: REQUEST, upload: { send: async () => {} } }));
  await expect(runPipeline(context, source, "submit")).rejects.toMatchObject(expected);
});

it("waits 3 s for a cleanup that never ends", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const rejected = vi.fn();
  awaitCleanup(NEVER, AbortSignal.abort("enough")).catch(rejected);
  await vi.advanceTimersByTimeAsync(2_999);
  expect(rejected).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(rejected).toHaveBeenCalledWith("enough");
});
