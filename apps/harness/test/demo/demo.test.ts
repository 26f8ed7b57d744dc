import { expect, it } from "vitest";
import { canRunNetworkCluster } from "../network/cluster.js";
import { canRunStandby } from "../standby/support.js";
import { npmStart } from "./npm-start.js";

it.runIf(canRunNetworkCluster)(
  "npm start deploys a Compose application, which survives a machine",
  { timeout: 300_000 },
  async () => {
    const stdout = await npmStart();
    expect(stdout).toContain("Project hello is up.");
    expect(stdout).toMatch(/Hello from hello-web-\d, visit 1\n/);
    // The copy and the upgrade lose the visits, and the rollback brings them back.
    expect(stdout).toMatch(/ 0 \/data\/visits\n.*visit 4\n.*visit 1\n.*--data --yes.*?visit 5\n/s);
    expect(stdout).toMatch(
      /web-\d moved from n\d to n\d and is healthy again: [\d.]+ s.*visit \d/s,
    );
    if (!canRunStandby) return;
    const [, before, after] =
      /visit (\d+)\n\nPowering off n\d, which has the volume.*visit (\d+)/s.exec(stdout);
    expect(Number(after)).toBeGreaterThan(Number(before));
  },
);
