import { spawnSync } from "node:child_process";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { startImageState } from "../../../../test/support/image-state.js";
import { MachineAddresses } from "./machine-addresses.js";

const hasIp = spawnSync("ip", ["-V"]).status === 0;
if (!hasIp) console.warn("skipped: needs iproute2");

/** No interface has this name, so the machine only reports that it cannot hold an address. */
const SETTINGS = { interface: "missing0" };

it.runIf(hasIp)("keeps an address whose record is unreadable until that is deleted", async () => {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const addresses = new MachineAddresses({
    ...state,
    config: {},
    lease: () => 0n,
    proxyProblem: () => undefined,
    log: pino({ enabled: false }),
  });
  onTestFinished(() => addresses.close());
  const reported = () =>
    Object.keys(view.records.ingressCandidate.get("m1")?.value.addresses ?? {}).sort();

  await put("ingressAddress", "192.0.2.1", SETTINGS);
  await expect.poll(reported).toEqual(["192.0.2.1"]);

  await store.put(keys.of("ingressAddress", "192.0.2.1"), "{");
  await put("ingressAddress", "192.0.2.2", SETTINGS);
  await expect.poll(reported).toEqual(["192.0.2.1", "192.0.2.2"]);

  await store.delete(keys.of("ingressAddress", "192.0.2.1"));
  await expect.poll(reported).toEqual(["192.0.2.2"]);
});
