import { expect } from "vitest";
import type { FencedService } from "../../src/failover/fenced-service.js";
import { type FlotillaCluster, waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { activeOn, UNIT } from "./support.js";

/** Kills the member that runs the unit; resolves to what happened once it runs elsewhere. */
export async function killAndWait(cluster: FlotillaCluster, unit = UNIT) {
  const machine = (await activeOn(cluster.other(), unit)) ?? "";
  const victim = await cluster.byMachine(machine);
  await victim.kill();
  const witness = cluster.other(victim);
  const now = await waitFor("the unit to run elsewhere", async () => {
    const active = await activeOn(witness, unit);
    return active !== machine && active;
  });
  const { store } = await witness.api.cluster();
  const code = store.kind === "embedded" ? "store-member-down" : "machine-down";
  await doctorNames(witness.api, code, victim.name);
  return { victim, witness, now };
}

export async function restartAndCheck(
  { victim, witness, now }: Awaited<ReturnType<typeof killAndWait>>,
  service: FencedService,
): Promise<void> {
  victim.start();
  await victim.ready();
  // The machine that came back learned that the unit moved: it must not start it again.
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  expect(await activeOn(witness)).toBe(now);
  expect(await activeOn(victim)).toBe(now);
  expect((await victim.api.unit(UNIT)).content).toBe(service.unit());
  expect(service.alive()).toHaveLength(1);
  expect(service.overlaps()).toEqual([]);
}
