import { join } from "node:path";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { untilFinished } from "../support.js";
import { committed, LIMITS, launch, settled, UpdateSite } from "./support.js";

const PROTECTED = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=a.test 1 allow=::1\n";

it.runIf(hasRelease)(
  "does not roll back to a release that would ignore a route's protection",
  { timeout: 900_000 },
  async () => {
    const older = join(await releasedBuild("b23d775c"), "bin/flotillad");
    const site = untilFinished(new UpdateSite());
    const n1 = await site.machine("n1");
    await n1.setUp("init", "--ingress=false");
    await launch(n1);
    await n1.api.updates.trust(site.key.publicKey.pem);
    const archives = {
      "1.0.0": site.archive("1.0.0", `exec "${process.execPath}" "${older}" "$@"`),
      "2.0.0": site.archive("2.0.0"),
    };
    for (const [version, archive] of Object.entries(archives)) {
      await site.publish(version, archive);
      await n1.api.updates.start({ version, ...LIMITS });
      expect((await settled(n1, version)).update.phase).toBe("done");
    }

    await n1.api.put("admin.service", { content: PROTECTED, desired: "inactive" });
    await expect(n1.ok("update", "rollback")).rejects.toThrow(
      "release 1.0.0 lacks ingress-options, used by admin.service",
    );
    await n1.api.destroy("admin.service");
    await n1.api.updates.rollback();
    await waitFor("the rollback", () => committed(n1) === "1.0.0", { timeoutMs: 120_000 });
  },
);
