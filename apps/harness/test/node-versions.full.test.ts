import { readlinkSync } from "node:fs";
import { join } from "node:path";
import { DOCKER_ROOT } from "@flotilla/test-support";
import { describe, expect, it, onTestFinished } from "vitest";
import { installedBuilds } from "../../../scripts/tested-programs.mjs";
import { childOf } from "../src/cluster/boot.js";
import { canBackUp, passwordFile } from "./backups/support.js";
import { script, testProject } from "./compose/test-project.js";
import { hasClients } from "./docker-api/clients.js";
import { startNetworkCluster } from "./network/cluster.js";

/** The harness starts daemons and commands with its own Node. */
function useNode(path) {
  const own = process.execPath;
  process.execPath = path;
  onTestFinished(() => {
    process.execPath = own;
  });
}

describe.runIf(canBackUp && hasClients)("each tested Node", { timeout: 900_000 }, () => {
  it.each(installedBuilds("node"))("$version runs a cluster", async ({ path, version }) => {
    useNode(path);
    await using cluster = await startNetworkCluster({ machines: 3, workers: 1 });
    const [first] = cluster.machines;
    expect(readlinkSync(`/proc/${childOf(first.daemon.pid)}/exe`)).toContain(version);

    await cluster.buildBusybox();
    const app = testProject(cluster, "app");
    const onWorker = { volumes: ["data:/data"], "x-flotilla": { machine: "n3" } };
    app.write({ web: script("exec sleep 1000", onWorker) }, { volumes: { data: {} } });
    await app.ok("up");

    const docker = `${DOCKER_ROOT}/usr/bin/docker --host unix://${first.data}/docker.sock`;
    const write = (text) =>
      first.exec("sh", "-c", `echo ${text} | ${docker} exec -i app-web-1 tee /data/file`);
    expect(await write("saved")).toMatchObject({ code: 0, stdout: "saved\n" });

    const repository = join(cluster.root, "repository");
    await cluster.ok("backup", "configure", repository, "--password-file", passwordFile(cluster));
    await cluster.ok("backup", "run");
    expect(await write("later")).toMatchObject({ code: 0 });

    await cluster.ok("backup", "restore", "app_data");
    const read = () => first.exec("sh", "-c", `${docker} exec app-web-1 cat /data/file`);
    await expect.poll(read, { timeout: 60_000 }).toMatchObject({ stdout: "saved\n" });
  });
});
