import { createReadStream } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { committed, LIMITS, settled, UpdateSite } from "../updates/support.js";
import { hasRelease, releasedBuild } from "./release.js";

const model = (version: number, more = {}) => ({
  services: {
    web: script("exec sleep 9999", { environment: { V: `${version}` }, volumes: ["data:/data"] }),
    mail: script("exec sleep 9999", { profiles: ["mail"], volumes: ["mail:/mail"] }),
  },
  volumes: { data: {}, mail: { "x-flotilla": { checkpoint: false } } },
  ...more,
});

it.runIf(hasRelease && canRunNetworkCluster).each(["05786415", "bf76287f"])(
  "imports the projects of %s, serves its CLI, and imports again after update rollback",
  { timeout: 900_000 },
  async (commit) => {
    const release = await releasedBuild(commit);
    const site = untilFinished(new UpdateSite(release));
    const bin = site.launcherBin();
    const cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--machine-ttl=15"] });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const [machine] = cluster.machines;
    await machine.restartDaemon();
    await cluster.api.updates.trust(site.key.publicKey.pem);
    const installed = committed(machine);
    await cluster.buildBusybox(`${release}/bin`);
    const [live, idle] = ["live", "idle"].map((name) => shellProject(cluster, name, model(1)));
    const released = `"${process.execPath}" "${release}/bin/flotilla" compose`;
    const version = () => live.ok("flotilla compose exec -T web sh -c 'echo -n $V'");
    const pids = async () => (await cluster.api.states()).map(({ mainPid }) => mainPid);

    /** Runs a change of the machine's release. No container may restart. */
    async function switchTo(version: string, change: () => Promise<unknown>) {
      const running = await pids();
      await change();
      await waitFor(`release ${version}`, () => committed(machine) === version);
      await waitFor("the new manager, with the same containers", async () => {
        const [{ capabilities }] = await cluster.api.machines();
        expect(capabilities.includes("declarations")).toBe(version !== installed);
        expect(await pids()).toEqual(running);
        return true;
      });
    }
    const updateTo = (version: string) =>
      switchTo(version, async () => {
        await cluster.api.updates.publish(createReadStream(await site.sign(version)));
        await cluster.api.updates.start({ version, ...LIMITS });
        expect((await settled(machine, version)).update.phase).toBe("done");
      });
    const declares = (project: string, expected: object) =>
      waitFor(`the declaration of ${project}`, async () => {
        const output = await live.ok(
          `flotilla kv get --print-value-only /flotilla/declarations/${project}`,
        );
        expect(JSON.parse(output).applied).toMatchObject(expected);
        return true;
      });
    const services = [{ service: "mail", mounts: [{ data: "volume:_mail" }] }, { service: "web" }];

    await live.ok(`${released} --profile mail up`);
    await idle.ok(`${released} --profile mail up && ${released} --profile mail down`);
    const running = await pids();
    await updateTo("8.0.0");
    await declares("live", { services, checkpoints: { exclude: ["live_mail"] } });
    await declares("idle", { services, checkpoints: { exclude: ["idle_mail"] } });
    await live.ok(`${released} --profile mail up`);
    await live.ok("flotilla compose --profile mail up");
    expect([running.length, await pids()]).toEqual([2, running]);
    await declares("live", { services: [{ profiles: ["mail"] }, { profiles: [] }] });

    // The earlier CLI names neither the profile nor the volume that has opted out.
    live.write(model(2));
    expect(await live.ok(`${released} up --checkpoint`)).toMatch(/live_mail.*checkpoint: false/);
    expect(await version()).toBe("2");
    await live.ok(`${released} rollback`);
    expect(await version()).toBe("1");

    await switchTo(installed, () => live.ok("flotilla update rollback"));
    expect(await live.ok(`${released} history`)).toContain("rollback");
    await idle.ok(`${released} rollback 1 && ${released} exec -T web true && ${released} down`);
    live.write(model(3, { "x-flotilla": { checkpoints: 4 } }));
    await live.ok(`${released} --profile mail up`);
    await updateTo("9.0.0");
    await declares("live", {
      services: [{ profiles: ["mail"] }, { service: "web" }],
      checkpoints: { keep: 4 },
    });
    expect(await version()).toBe("3");
  },
);
