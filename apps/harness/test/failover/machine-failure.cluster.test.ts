import { describe, expect, it } from "vitest";
import { failoverRun } from "../../src/failover/failover-run.js";
import { temporaryDirectory } from "../support.js";
import { killAndWait, restartAndCheck } from "./machine-failure.js";
import { FLAGS, startFenced } from "./support.js";

describe("machine failure", () => {
  it("moves its unit to another, and the machine that comes back does not run it too", async () => {
    const { cluster, service } = await startFenced({});
    const moved = await killAndWait(cluster);
    await restartAndCheck(moved, service);
  });

  it("moves its units and no others, and none runs twice, whether it led the store or not", async () => {
    const directory = temporaryDirectory();
    const { deaths, overlaps } = await failoverRun({
      directory,
      flags: FLAGS,
      units: 6,
      deaths: ["follower", "leader"],
    });
    expect(overlaps).toEqual([]);
    for (const { lost, disturbed } of deaths) {
      expect(lost).toBe(2);
      expect(disturbed).toEqual([]);
    }
  });
});
