import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { prints } from "../pods/support.js";
import { untilFinished } from "../support.js";
import { writeFolder } from "./support.js";

const ENABLED = "[Install]\nWantedBy=default.target";

const container = (command: string, rest: string): string =>
  `[Container]\nImage=${BUSYBOX}\nRunInit=true\nVolume=pages:/data\nExec=${command}\n${rest}\n`;
const server = (rest = ""): string => container("sleep 3600", `${ENABLED}\n${rest}`);
const job = (name: string, rest = ""): string =>
  container(`sh -c 'echo run >>/data/${name}'`, `[Service]\nType=oneshot\n${rest}`);

/** Starts a folder whose group runs on a worker. */
async function startFolder(files: Record<string, string>) {
  const flags = ["--machine-ttl=10", "--ingress=false"];
  const cluster = untilFinished(await startNetworkCluster({ machines: 2, workers: 1, flags }));
  const { api } = cluster;
  const worker = cluster.machines[1];
  await cluster.loadBusybox();
  await api.volumes.create("pages", { machine: worker.name });
  const folder = writeFolder(join(cluster.root, "cms"), files);
  await cluster.ok("start", folder);

  const untilSucceeded = (name: string) =>
    waitFor(`the success of ${name}`, async () => {
      const { run } = await api.unit(`${name}.service`);
      return run.type === "succeeded" && run.as !== "local";
    });
  async function reboot() {
    await worker.powerOff();
    await waitFor("the end of the lease", async () => (await api.machines()).length === 1);
    await worker.powerOn();
  }
  return { cluster, folder, untilSucceeded, reboot };
}

describe.runIf(canRunNetworkCluster)("after a reboot", { timeout: 600_000 }, () => {
  it("a group returns although its leader is a job that has completed, which is not repeated", async () => {
    const { cluster, untilSucceeded, reboot } = await startFolder({
      "repair.container": job("repair"),
      "web.container": server(),
    });
    expect((await cluster.api.unit("web.service")).content).toContain("MachineOf=repair.service");
    await cluster.ok("start", "repair");
    await untilSucceeded("repair");

    await reboot();
    await prints(cluster, "web", "cat /data/repair", "run");
  });

  it("a job that follows its group runs again only if it is enabled or required", async () => {
    const { cluster, folder, untilSucceeded, reboot } = await startFolder({
      "app.container": server("[Unit]\nRequires=migrate.service\nAfter=migrate.service"),
      "import.container": job("import"),
      "migrate.container": job("migrate"),
      "repair.container": job("repair"),
    });
    expect((await cluster.api.unit("repair.service")).content).toContain("MachineOf=app.service");
    const hasRuns = (counts: string) =>
      prints(cluster, "app", "cd /data; echo $(grep -c run import migrate repair)", counts);
    const runByHand = async (name: string) => {
      await cluster.ok("start", name);
      await untilSucceeded(name);
    };

    await runByHand("import");
    writeFolder(folder, { "import.container": job("import", ENABLED) });
    await cluster.ok("deploy", "--healthy=0", folder);
    await runByHand("migrate");
    await runByHand("repair");
    await hasRuns("import:2 migrate:2 repair:1");

    await reboot();
    await hasRuns("import:3 migrate:3 repair:1");
    await runByHand("repair");
    await hasRuns("import:3 migrate:3 repair:2");
  });
});
