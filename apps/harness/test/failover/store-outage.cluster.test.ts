import { PATIENCE } from "@flotilla/test-support";
import { byDepth } from "@flotilla/test-support/campaign";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { activeOn, startFenced } from "./support.js";

/** Pauses a majority of the store for this long, and checks that the unit is never stopped or moved. */
async function expectNoStop(outageMs: number): Promise<void> {
  const { cluster, service } = await startFenced({});
  const machine = (await activeOn(cluster.other())) ?? "";
  const runner = await cluster.byMachine(machine);
  const pid = await waitFor("its first work", () => service.alive()[0]);
  const others = cluster.members.filter((member) => member !== runner);
  for (const other of others) other.process.pause();
  await waitFor("the member to notice", async () => {
    const { status } = await fetch(`${runner.apiUrl}/health`);
    return status === 503;
  });
  await Promise.all([
    doctorNames(runner.api, "store-unreachable", runner.name),
    new Promise((resolve) => setTimeout(resolve, outageMs)),
  ]);
  expect(service.alive()).toEqual([pid]);
  for (const other of others) other.process.resume();
  await Promise.all(cluster.members.map((member) => member.ready()));
  await waitFor("every machine", async () => (await runner.api.machines()).length === 3);
  // Long enough for an engine that took the machines for dead to have moved the unit.
  await new Promise((resolve) => setTimeout(resolve, 6_000));
  expect(await activeOn(runner)).toBe(machine);
  expect(service.alive()).toEqual([pid]);
  expect(service.overlaps()).toEqual([]);
}

const TTL_MS = 5_000;
const TTLS = byDepth({ small: 3, full: 12 });
const timeout = byDepth({ small: 180_000, full: 360_000 }) * PATIENCE;

it(`a store outage of ${TTLS} machine TTLs stops no unit`, { timeout }, () =>
  expectNoStop(TTLS * TTL_MS),
);
