import { expect, it } from "vitest";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { GLOBAL_UNIT } from "../membership/machines.js";
import { untilFinished } from "../support.js";
import { committed, LIMITS, settled, UpdateSite } from "./support.js";

it.runIf(hasRelease)(
  "updates a cluster of 0.7.0 and rolls it back, while its units keep running",
  { timeout: 900_000 },
  async () => {
    const site = untilFinished(new UpdateSite(await releasedBuild()));
    const machines = await site.cluster(2);
    const [n1] = machines;
    const capabilities = async (): Promise<string[][]> =>
      (await n1.api.machines()).map((machine) => [...machine.capabilities]);
    await n1.api.put("everywhere.service", { content: GLOBAL_UNIT, desired: "launched" });
    const pids = await n1.pidsOf("everywhere.service", 2);
    const released = await capabilities();

    await site.publish("1.0.0");
    await n1.api.updates.start({ version: "1.0.0", ...LIMITS });
    expect((await settled(n1, "1.0.0")).update.phase).toBe("done");
    expect(await capabilities()).toEqual(released.map((names) => expect.arrayContaining(names)));

    await n1.api.updates.rollback();
    expect((await settled(n1, "1.0.0")).update).toMatchObject({ isRollback: true, phase: "done" });
    expect(machines.map(committed)).toEqual(["0.7.0", "0.7.0"]);
    expect(await n1.pidsOf("everywhere.service", 2)).toEqual(pids);
  },
);
