import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { activeOn, startFenced } from "./support.js";

it("a machine that reconnects in time starts its unit with WhenCutOff=stop again", async () => {
  const { cluster, service } = await startFenced({}, { more: "[X-Flotilla]\nWhenCutOff=stop\n" });
  const runner = await cluster.byMachine((await activeOn(cluster.other())) ?? "");
  const others = cluster.members.filter((member) => member !== runner);
  for (const other of others) other.process.pause();
  await waitFor("it to end", () => service.alive().length === 0);
  for (const other of others) other.process.resume();
  await waitFor("it to work again", () => service.alive().length === 1);
  expect(service.overlaps()).toEqual([]);
});
