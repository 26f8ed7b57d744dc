import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { hasRelease, releasedBuild } from "./release.js";

/** The migration of version 3 lasts until the test ends it. */
const model = (version: number) => ({
  services: {
    db: script("exec sleep 9999", { volumes: ["data:/data", "pooled:/pooled"] }),
    migrate: script(version < 3 ? "true" : "while [ ! -e /data/go ]; do sleep 0.1; done", {
      volumes: ["data:/data"],
    }),
    web: script(`exec sleep 999${version}`, {
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    }),
    cache: script("exec sleep 9999", { volumes: ["copied:/data"] }),
  },
  volumes: {
    data: {},
    pooled: { "x-flotilla": { snapshots: true } },
    copied: { "x-flotilla": { standby: true } },
  },
});

it.runIf(hasRelease && canBackUp)(
  "keeps a running deployment, a checkpoint, a backup and a standby of the last release through the update",
  { timeout: 1_200_000 },
  async () => {
    const release = join(await releasedBuild(), "bin");
    const directory = mkdtempSync(join(tmpdir(), "flotilla-upgrade-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const bin = join(directory, "bin");
    symlinkSync(release, bin);
    const cluster = await startNetworkCluster({
      machines: 2,
      workers: 1,
      bin,
      flags: ["--ingress=false"],
    });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    await cluster.buildBusybox(release);
    const { api } = cluster;
    const app = shellProject(cluster, "old", model(1));
    const old = `"${process.execPath}" "${release}/flotilla"`;
    const inDb = (command: string) => untilRunIn(cluster.api, "old-db@1", command);
    const write = (text: string) => inDb(`echo ${text} | tee /data/f /pooled/f`);
    const read = () => inDb("cat /data/f /pooled/f");
    const standby = async () =>
      (await api.volumes.list()).find(
        ({ name, state }) => name === "old_copied" && state === "ready",
      ).standby;

    await app.ok(`${old} compose up -d`);
    await write("backed-up");
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    await cluster.ok("backup", "run");
    const [{ id: backup }] = await api.backups.list();
    await write("checkpointed");
    app.write(model(2));
    await app.ok(`${old} compose up -d --checkpoint`);
    await write("current");
    await waitFor("the standby", async () => (await standby()).state === "current");
    const { machine } = await standby();
    app.write(model(3));
    const interrupted = app.run(`${old} compose up -d`);
    await waitFor("the migration", async () =>
      (await api.states()).some(({ name, mainPid }) => name === "old-migrate@1.service" && mainPid),
    );

    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    for (const machine of cluster.machines) await machine.restartDaemon();
    const refused = await cluster.flotilla("backup", "restore", "old_data");
    expect(refused.stderr).toContain("in use by the up of project old");
    const saved = cluster.flotilla("backup", "run");
    await inDb("touch /data/go");
    await waitFor(
      "the deployment",
      async () => (await api.deployments.list("old")).at(-1).phase === "done",
    );
    await interrupted;
    expect(await saved).toMatchObject({ code: 0 });

    await app.ok("flotilla compose rollback --data --yes 1");
    expect(await read()).toBe("checkpointed\ncheckpointed\n");
    await cluster.ok("backup", "restore", "--project", "old", "--backup", backup);
    expect(await read()).toBe("backed-up\nbacked-up\n");
    await waitFor("the standby", async () => (await standby()).state === "current");
    expect((await standby()).machine).toBe(machine);
  },
);
