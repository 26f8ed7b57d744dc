import { expect, it } from "vitest";
import { installPackage } from "../../../../scripts/package/install.mjs";
import { waitFor } from "../../src/index.js";
import { untilFinished } from "../support.js";
import { committed, LIMITS, settled, UpdateSite } from "./support.js";

it("gives the cluster's release to an npm installation that joins after a rollback", async () => {
  const site = untilFinished(new UpdateSite());
  const installing = installPackage(site.root);
  const [n1] = await site.cluster(1);
  await site.publish("1.0.0", site.archive("1.0.0", '[ "$1" != join ] || echo 1.0.0 >&2'));
  await n1.api.updates.start({ version: "1.0.0", ...LIMITS });
  await settled(n1, "1.0.0");
  await site.publish("2.0.0", site.archive("2.0.0", "exit 1"));
  await n1.api.updates.start({ version: "2.0.0", ...LIMITS });
  expect((await settled(n1, "2.0.0")).update.phase).toBe("failed");
  await n1.ok("update", "rollback");

  site.bin = (await installing).bin;
  const n2 = await site.machine("n2");
  await n2.join((await n1.api.membership.createJoinToken({ role: "worker" })).token);
  await waitFor("n2 to get the release", () => committed(n2) === "1.0.0", { timeoutMs: 120_000 });
  const { update, machines } = await settled(n1, "2.0.0");
  expect(update).toMatchObject({ isRollback: true, phase: "done" });
  for (const list of [machines, await n1.api.machines()]) {
    expect(list.map(({ version }) => version)).toEqual(["1.0.0", "1.0.0"]);
  }

  const help = await n2.flotillad("join", `--data-dir=${n2.data}`, "--help");
  expect(help).toMatchObject({ code: 0, stderr: "1.0.0\n" });

  await n2.daemon.kill();
  await waitFor("the daemon to die with its command", () =>
    n2.api.health().then(
      () => false,
      () => true,
    ),
  );
}, 600_000);
