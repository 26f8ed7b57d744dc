import { ClientError } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { awaitCleanup } from "../await-cleanup.js";
import { createVolumes } from "../data/create-volumes.js";
import { StoredFiles } from "../project/stored-files.js";
import { submitUp } from "./submit.js";

const NEVER = new Promise(() => {});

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
    deployments: { prepare: request("prepare"), start: request("start"), cancel },
    secrets: { list: async () => [], set: request("set") },
    volumes: { link: request("link"), relocate: request("relocate") },
  };
  const context = { api, signal: controller.signal, consent: new Consent() };
  const binds = [{ isNew: true, volume: "data", linksOn: "m1", linkedPath: "/a", relocation: {} }];
  const read = {
    services: [{ files: [{ kind: "secret", name: "key", value: "" }] }],
    deployments: [],
    stored: await StoredFiles.open(api, "shop"),
    data: { createVolumes: () => createVolumes(context, binds, { groups: [] }, {}) },
  };
  const plan = { project: "shop", services: [], images: [], uploads: [], binds };
  const ticket = { id: "1", markUsed() {}, submit: async () => ({ plan: {} }) };
  return { cancel, result: submitUp(context, { read, plan, request: {} }, ticket, {}) };
}

it.each(["prepare", "set", "link", "relocate", "start"])(
  "frees the project on an abort while %s gets no response",
  async (hung) => {
    const { result, cancel } = await abortDuring(hung);
    await expect(result).rejects.toBe("enough");
    expect(cancel.mock.calls).toEqual([["shop", "1"]]);
  },
);

it.each([
  ["cancelled", { name: "DeployError", code: "cancelled", message: "refused" }],
  ["preparing", { name: "ClientError", code: "project-conflict" }],
])("explains a conflict while the reservation is %s", async (phase, expected) => {
  const deployments = { prepare: async () => ({ phase }), cancel: async () => undefined };
  const read = { services: [], deployments: [], stored: { store: async () => undefined } };
  const plan = { project: "shop", services: [], images: [], uploads: [{}], binds: [] };
  const submit = () => Promise.reject(new ClientError("project-conflict", "refused"));
  const ticket = { id: "1", markUsed() {}, submit };
  const result = submitUp(
    { api: { deployments }, consent: new Consent() },
    { read, plan, request: {} },
    ticket,
    {},
  );
  await expect(result).rejects.toMatchObject(expected);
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
