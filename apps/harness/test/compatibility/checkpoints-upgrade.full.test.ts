import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { hasRelease, releasedBuild } from "./release.js";

/** The job and the server each add the version in `.env` to their data. */
const MODEL = {
  services: {
    migrate: script("echo $V >>/named/job", { env_file: ".env", volumes: ["named:/named"] }),
    app: script("for to in /named /anonymous /site; do echo $V >>$to/log; done; exec sleep 9999", {
      env_file: ".env",
      volumes: ["named:/named", "/anonymous", "./site:/site"],
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    }),
  },
  volumes: { named: {} },
};
const FILES = { ".env": "V=1\n", "site/log": "" };

it.runIf(hasRelease && canRunNetworkCluster)(
  "restores a checkpoint that 05786415 took, and marks one that it took without its variables",
  { timeout: 900_000 },
  async () => {
    const release = join(await releasedBuild("05786415"), "bin");
    const directory = mkdtempSync(join(tmpdir(), "flotilla-upgrade-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const bin = join(directory, "bin");
    symlinkSync(release, bin);
    const cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--machine-ttl=15"] });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    await cluster.buildBusybox(release);
    const released = `"${process.execPath}" "${release}/flotilla" compose`;
    const [whole, broken] = ["whole", "broken"].map((name) =>
      shellProject(cluster, name, MODEL, FILES),
    );
    const checkpointOf = async (project) =>
      JSON.parse(await project.ok("flotilla compose history -o json")).find(
        ({ revision }) => revision === 1,
      ).checkpoint;
    const holds = (job: string, log: string) =>
      waitFor(`the data ${job} and ${log}`, async () => {
        const paths = "/named/job /named/log /anonymous/log /site/log";
        const text = await whole.ok(`flotilla compose exec -T app cat ${paths}`);
        expect(text.replaceAll("\n", "")).toMatch(new RegExp(`^${job}(${log}){3}$`));
        return true;
      });

    const upgrade = `echo V=2 >.env && ${released} up --checkpoint`;
    await whole.ok(`${released} up && ${upgrade}`);
    // That release's `down` deletes the variables of revision 1.
    await broken.ok(`${released} up && ${released} down && ${upgrade}`);
    await holds("12", "1+2");
    expect(await checkpointOf(broken)).not.toHaveProperty("problem");

    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await cluster.machines[0].restartDaemon("SIGUSR2");
    await waitFor("the new manager", async () => (await checkpointOf(broken)).problem);

    const history = await broken.run("flotilla compose history");
    expect(history.stdout).toMatch(/^1\s.*\(cannot be restored\)/m);
    expect(history.stderr).toMatch(/checkpoint 1: .*the secret \S+ no longer exists/);
    expect((await broken.run("flotilla compose rollback --data --yes 1")).code).toBe(1);
    expect(await broken.ok("flotilla compose exec -T app cat /named/job")).toBe("1\n2\n");

    await waitFor("a checkpoint without a mark", async () => !(await checkpointOf(whole)).problem);
    const output = await whole.ok("flotilla compose rollback --data --yes");
    expect(output).toContain("runs revision 1 again, with its data");
    await holds("1", "11");
    await whole.ok(`${/To undo it: (.*)/.exec(output)?.[1]} --yes`);
    await holds("12", "1+22");
  },
);
