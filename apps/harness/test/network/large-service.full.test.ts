import { describe, expect, it } from "vitest";
import { canRunNetworkCluster } from "./cluster.js";
import { LargeService } from "./large-service.js";

describe.skipIf(!canRunNetworkCluster)(
  "40 containers on eight machines",
  { timeout: 900_000 },
  () => {
    it("start once, reach each other and fail over, while no live machine loses its lease", async () => {
      await using service = await LargeService.prepare(8);

      const output = await service.up();
      expect(output).toContain("web: 40 of 40 running");
      expect(output).not.toMatch(/web-\d+: running/);
      await service.expectReachable();
      await service.expectUndisturbed();

      await service.failOver();
      await service.expectReachable();
      await service.expectUndisturbed();
    });
  },
);
