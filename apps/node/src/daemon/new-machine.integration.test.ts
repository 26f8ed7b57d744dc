import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { loadConfig } from "../config/load-config.js";
import { registryKeys } from "../state/keys.js";
import { createNode } from "./node.js";

const UNIT = "web.target";

/** A store in which the unit is placed on a machine that has failed. */
async function clusterWithLostMachine() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-new-machine-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const store = await startStore();
  onTestFinished(() => store[Symbol.asyncDispose]());
  const configOf = (name) =>
    loadConfig({
      environment: {},
      flags: {
        name,
        "data-dir": join(root, name),
        store: store.clientUrls[0].replace("http:", "etcd:"),
        "listen-api": "127.0.0.1:0",
        "machine-ttl": "60",
        "restart-grace": "600",
      },
    });
  const start = async (name, options = {}) => {
    const log = pino({ level: "silent" });
    const signal = new AbortController().signal;
    const node = await createNode({ config: configOf(name), log, signal, ...options });
    return { node, api: createClient({ endpoints: [`unix://${node.socket}`] }) };
  };

  await (await start("old")).node.drain();
  const lost = await start("lost");
  await lost.api.put(UNIT, { content: "[Unit]\nDescription=web\n", desired: "launched" });
  await expect.poll(() => lost.api.states()).toMatchObject([{ active: "active" }]);
  const keys = registryKeys(configOf("lost")["key-prefix"]);
  const placement = await store.local.get(keys.schedule(UNIT));
  await lost.node.drain();
  // A drain may clear the placement; a power loss does not.
  await store.local.put(keys.schedule(UNIT), placement.value);
  return start;
}

it.each([
  { what: "a machine that is new to the cluster", name: "new", options: {} },
  { what: "a machine that changes its role", name: "old", options: { clusterIsRunning: true } },
])("$what takes over a failed machine's unit without the restart grace", async (each) => {
  const start = await clusterWithLostMachine();
  const { node, api } = await start(each.name, each.options);
  onTestFinished(() => node.drain());
  await expect
    .poll(() => api.states())
    .toMatchObject([{ machine: node.machineId, active: "active" }]);
});

it("a machine that restarts waits for the unit's own machine", async () => {
  const start = await clusterWithLostMachine();
  const { node, api } = await start("old");
  onTestFinished(() => node.drain());
  expect(JSON.stringify(await api.explain(UNIT))).toContain("waits up to 600 s");
});
