import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { clusterFindings } from "./findings.js";

async function replicas(count: number, volume: string, settings = "") {
  const cluster = await startBackupState();
  for (let i = 1; i <= count; i++) {
    await cluster.unit(`web@${i}`, `Volume=${volume.replace("N", i)}:/files`, settings);
  }
  const found = () =>
    clusterFindings({ ...cluster, advice: {} }).filter(
      ({ code }) => code === "replicas-on-one-machine",
    );
  return { ...cluster, found };
}

it("reports replicas that share a volume, until it has a standby", async () => {
  const cluster = await replicas(3, "uploads");
  expect(cluster.found()).toMatchObject([
    {
      where: "web@.service",
      what: expect.stringContaining("its 3 replicas share volume uploads, so all run on m2"),
      hint: expect.stringMatching(/standby.*set Machine=m2$/),
    },
  ]);
  const standby = { machine: "m3", maxLossMs: 10_000 };
  await cluster.put("volume", "uploads", { ...cluster.value("volume", "uploads"), standby });
  expect(cluster.found()).toEqual([]);
});

it.each([
  ["one replica", 1, "uploads", ""],
  ["a volume for each", 2, "uploadsN", ""],
  ["replicas that name their machine", 2, "uploads", "Machine=m2"],
])("accepts %s", async (_, ...args) => {
  expect((await replicas(...args)).found()).toEqual([]);
});

it("says nothing in a cluster of one machine", async () => {
  const cluster = await replicas(2, "uploads");
  for (const name of ["m1", "m3"]) await cluster.remove("machine", name);
  expect(cluster.found()).toEqual([]);
});
