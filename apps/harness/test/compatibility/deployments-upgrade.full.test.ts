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

const model = (version) => {
  const common = {
    environment: { V: `${version}` },
    healthcheck: { test: "true", interval: "1s" },
  };
  const db = script("exec sleep 1000", { ...common, volumes: ["data:/data"] });
  const depends_on = { db: { condition: "service_healthy" } };
  return {
    services: { db, web: script("exec sleep 1000", { ...common, depends_on }) },
    volumes: { data: {} },
  };
};

it.runIf(hasRelease && canRunNetworkCluster)(
  "changes no project of a manager of b23d775c, and keeps its history and containers through the update",
  { timeout: 900_000 },
  async () => {
    const release = join(await releasedBuild("b23d775c"), "bin");
    const directory = mkdtempSync(join(tmpdir(), "flotilla-upgrade-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const bin = join(directory, "bin");
    symlinkSync(release, bin);
    const cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--machine-ttl=15"] });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    await cluster.buildBusybox(release);
    const app = shellProject(cluster, "old", model(1));
    const version = () => app.ok("flotilla compose exec -T web sh -c 'echo -n $V'");
    const history = async () => JSON.parse(await app.ok("flotilla compose history -o json"));
    const pids = async () => (await cluster.api.states()).map(({ mainPid }) => mainPid);

    await app.ok(`"${process.execPath}" "${release}/flotilla" compose up`);
    app.write(model(2));
    const first = await pids();
    for (const verb of [
      "up",
      "stop",
      "start",
      "restart",
      "kill",
      "rm -f",
      "run --no-deps web",
      "down",
    ]) {
      const { code, stderr } = await app.run(`flotilla compose ${verb}`);
      expect([code > 0, stderr], verb).toEqual([true, expect.stringContaining("update apply")]);
    }
    expect(await pids()).toEqual(first);
    await app.ok(`"${process.execPath}" "${release}/flotilla" compose up`);
    expect(await version()).toBe("2");
    await expect(cluster.api.deployments.list("old")).rejects.toMatchObject({ status: 404 });
    const idle = shellProject(cluster, "idle", model(1));
    await idle.ok(
      `for verb in up down; do "${process.execPath}" "${release}/flotilla" compose $verb; done`,
    );
    const [revisions, running] = [await history(), await pids()];
    expect([revisions.length, running.length]).toEqual([2, 2]);

    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await cluster.machines[0].restartDaemon("SIGUSR2");
    await waitFor("the new manager", () => cluster.api.deployments.list("old"));
    await waitFor("the adopted containers", async () => (await pids()).length === 2);
    for (const project of ["old", "idle"]) {
      await waitFor(`the declaration of ${project}`, async () => {
        const text = await app.ok(
          `flotilla kv get --print-value-only /flotilla/declarations/${project}`,
        );
        expect(JSON.parse(text)).toMatchObject({
          applied: { services: [{ service: "db" }, { service: "web" }] },
          data: [{ source: { name: `${project}_data` } }],
        });
        return true;
      });
    }
    await app.ok("flotilla compose up");
    expect([await history(), await pids()]).toEqual([revisions, running]);

    await app.ok("flotilla compose rollback");
    expect(await version()).toBe("1");
    expect((await cluster.api.deployments.list("old")).at(-1)).toMatchObject({
      action: "rollback",
      phase: "done",
      restores: 1,
    });
  },
);
