import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { withConstantCapabilities } from "../../agent/presence/constant-capabilities.js";
import { OLDEST_PEER_HEADER } from "../../probe-machine.js";
import { BUMP_REVISION } from "../../store/restore-store.js";
import { updateFindings } from "./findings.js";
import { refuseOutdatedCluster } from "./outdated-cluster.js";

const OUTDATED = ["data-map", "updates"];
const SUPPORTED = withConstantCapabilities([], { isWorker: true });

/** A cluster in which the machine `self`, whose record is outdated, starts. */
async function cluster() {
  const { store, keys, view, put } = await startImageState("self");
  const dataDirectory = mkdtempSync(join(tmpdir(), "flotilla-outdated-"));
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }));

  /** Adds a record, and a daemon that answers at its address with these headers. */
  async function add(id: string, capabilities: string[], headers = {}) {
    const server = createServer((_, response) => {
      response.writeHead(503, { ...headers, connection: "close" });
      response.end(JSON.stringify({ status: "degraded", machine: id, store: false }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { value } = view.machines.get("self");
    await put("machine", id, { ...value, id, name: id, api, capabilities });
    return server;
  }
  await add("self", OUTDATED);

  const { signal } = new AbortController();
  const context = { store, keys, machineId: "self", log: pino({ level: "silent" }) };
  const start = (slots = undefined) =>
    refuseOutdatedCluster({ ...context, dataDirectory, slots, tls: undefined, signal });
  /** Raises the store's revision as a restore does. */
  function restore() {
    context.store = {
      async range(...args) {
        const result = await store.range(...args);
        return { ...result, revision: result.revision + BUMP_REVISION };
      },
    };
  }
  return { view, add, start, restore };
}

it("refuses to start beside outdated daemons, until they are stopped", async () => {
  const { add, start } = await cluster();
  const daemons = [await add("b", OUTDATED), await add("a", [])];
  await add("c", SUPPORTED);
  await expect(start()).rejects.toMatchObject({
    message: "cannot join the cluster: a, b run a release before 0.7.0",
    hint: expect.stringContaining("first update to 0.7.0"),
  });

  await Promise.all(daemons.map((daemon) => once(daemon.close(), "close")));
  await expect(start()).resolves.toBeUndefined();
});

it("starts if a daemon of this release has yet to replace an outdated record", async () => {
  const { add, start } = await cluster();
  await add("a", OUTDATED, { [OLDEST_PEER_HEADER]: "0.7.0" });
  await expect(start()).resolves.toBeUndefined();
});

it("starts on a restored store while the machines of its backup are running", async () => {
  const { add, start, restore } = await cluster();
  await add("a", OUTDATED);
  restore();
  await expect(start()).resolves.toBeUndefined();
});

it.each([
  [
    { isTrial: true, running: "passive" },
    [[expect.stringMatching(/^a runs .*update\/failed\.\*$/)]],
  ],
  [{ isTrial: false, running: "current" }, []],
])("rolls back only a release on trial: %j", async (status, calls) => {
  const { add, start } = await cluster();
  await add("a", OUTDATED);
  const slots = { kind: "directory", status: async () => status, rollBack: vi.fn() };
  await expect(start(slots)).rejects.toMatchObject({ code: "update-conflict" });
  expect(slots.rollBack.mock.calls).toEqual(calls);
});

it("restarts after an outdated machine has returned, and reports that machine", async () => {
  const { view, add, start } = await cluster();
  await start();
  await add("self", SUPPORTED);
  expect(updateFindings(view)).toEqual([]);

  await add("a", OUTDATED);
  await expect(start()).resolves.toBeUndefined();
  expect(updateFindings(view)).toMatchObject([
    { severity: "error", where: "a", what: expect.stringContaining("runs a release before 0.7.0") },
  ]);
});

it("joins a manager of this release although an outdated machine has returned", async () => {
  const { add, start } = await cluster();
  await add("a", OUTDATED);
  await add("manager", [...SUPPORTED, "kept-settings"]);
  await expect(start()).resolves.toBeUndefined();
});
