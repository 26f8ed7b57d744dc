import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { prints, shell, stateOf } from "../pods/support.js";
import { untilFinished } from "../support.js";
import { writeFolder } from "./support.js";

const ENABLED = "[Install]\nWantedBy=default.target";
const MIGRATES = "[Unit]\nRequires=migrate.service\nAfter=migrate.service";
const MANAGER_AND_WORKER = {
  machines: 2,
  workers: 1,
  flags: ["--machine-ttl=10", "--ingress=false"],
};

const container = (command: string, rest: string): string =>
  `[Container]\nImage=${BUSYBOX}\nRunInit=true\nVolume=pages:/data\nExec=${command}\n${rest}\n`;
const server = (rest = ""): string => container("sleep 3600", `${ENABLED}\n${rest}`);
const job = (name: string, rest = ""): string =>
  container(`sh -c 'echo run >>/data/${name}'`, `[Service]\nType=oneshot\n${rest}`);

/** Waits until the cluster has recorded a job's success, and not only its machine. */
const untilRecorded = ({ api }, name: string) =>
  waitFor(`the success of ${name}`, async () => {
    const { run } = await api.unit(`${name}.service`);
    return run.type === "succeeded" && run.as !== "local";
  });

/** Starts a folder whose group runs on a worker. */
async function startFolder(files: Record<string, string>) {
  const cluster = untilFinished(await startNetworkCluster(MANAGER_AND_WORKER));
  const { api } = cluster;
  const worker = cluster.machines[1];
  await cluster.loadBusybox();
  await api.volumes.create("pages", { machine: worker.name });
  const folder = writeFolder(join(cluster.root, "cms"), files);
  await cluster.ok("start", folder);

  async function reboot() {
    await worker.powerOff();
    await waitFor("the end of the lease", async () => (await api.machines()).length === 1);
    await worker.powerOn();
  }
  return { cluster, folder, reboot };
}

describe.runIf(canRunNetworkCluster)("after a reboot", { timeout: 600_000 }, () => {
  it("a group returns although its leader is a job that has completed, which is not repeated", async () => {
    const { cluster, reboot } = await startFolder({
      "repair.container": job("repair", "[X-Flotilla]\nMachine=n2"),
      "web.container": server(),
    });
    expect((await cluster.api.unit("web.service")).content).toContain("MachineOf=repair.service");
    await cluster.ok("start", "repair");
    await untilRecorded(cluster, "repair");

    await reboot();
    await prints(cluster, "web", "cat /data/repair", "run");
  });

  it("no job of a group runs again, unless it has RemainAfterExit=", async () => {
    const { cluster, folder, reboot } = await startFolder({
      "app.container": server(MIGRATES),
      "import.container": job("import"),
      "migrate.container": job("migrate"),
      "prepare.container": job("prepare", `RemainAfterExit=yes\n${ENABLED}`),
      "repair.container": job("repair"),
    });
    expect((await cluster.api.unit("repair.service")).content).toContain("MachineOf=app.service");
    const hasRuns = (counts: string) =>
      prints(cluster, "app", "cd /data; echo $(grep -c run import migrate repair)", counts);
    const runByHand = async (name: string) => {
      await cluster.ok("start", name);
      await untilRecorded(cluster, name);
    };

    await runByHand("import");
    writeFolder(folder, { "import.container": job("import", ENABLED) });
    await cluster.ok("deploy", "--healthy=0", folder);
    await runByHand("migrate");
    await runByHand("repair");
    await hasRuns("import:2 migrate:2 repair:1");

    await reboot();
    await prints(cluster, "app", "grep -c run /data/prepare", "2");
    await hasRuns("import:2 migrate:2 repair:1");
    await runByHand("repair");
    await hasRuns("import:2 migrate:2 repair:2");
    await cluster.ok("restart", "app");
    await hasRuns("import:2 migrate:3 repair:2");
  });

  it("a pod repeats no job, and its start none that a command or a timer has run", async () => {
    const inPod = "[Container]\nPod=site.pod";
    const optional = `${inPod}\nStartWithPod=false`;
    const { cluster, reboot } = await startFolder({
      "site.pod": `[Pod]\n${ENABLED}\n`,
      "app.container": server(`${MIGRATES}\n${inPod}`),
      "migrate.container": job("migrate", inPod),
      "repair.container": job("repair", optional),
      "dump.container": job("dump", optional),
      "dump.timer": "[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n",
      "broken.container": container("false", `[Service]\nType=oneshot\n${optional}`),
    });
    const hasRuns = (counts: string) =>
      prints(cluster, "app", "cd /data; echo $(grep -c run dump repair)", counts);
    await cluster.ok("start", "repair", "dump.timer");
    await untilRecorded(cluster, "repair");
    await untilRecorded(cluster, "dump");
    await cluster.flotilla("start", "broken");
    await waitFor("the recorded failure", async () => {
      const { run } = await cluster.api.unit("broken.service");
      return run.type === "failed" && run.repeats === "never";
    });

    const migrations = await shell(cluster, "app", "grep -c run /data/migrate");

    await reboot();
    await waitFor("a healthy pod, in spite of that", async () => {
      const [pod, broken] = [await stateOf(cluster, "site-pod"), await stateOf(cluster, "broken")];
      return broken?.active === "failed" && pod?.health === "healthy";
    });
    await hasRuns("dump:1 repair:1");
    await prints(cluster, "app", "grep -c run /data/migrate", migrations);
    await cluster.ok("start", "site-pod");
    await cluster.ok("start", "repair");
    await untilRecorded(cluster, "repair");
    await hasRuns("dump:1 repair:2");
  });
});

it.runIf(canRunNetworkCluster)(
  "a job that has run by hand fails over with the unit that requires it",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster(MANAGER_AND_WORKER));
    const { api } = cluster;
    const [manager, worker] = cluster.machines;
    await cluster.loadBusybox();
    const stateless = (unit: string) => unit.replace("Volume=pages:/data", "Tmpfs=/data");
    const folder = writeFolder(join(cluster.root, "cms"), {
      "app.container": stateless(server(MIGRATES)),
      "migrate.container": stateless(job("migrate")),
    });
    await cluster.ok("cordon", manager.name);
    await cluster.ok("start", folder);
    await cluster.ok("uncordon", manager.name);
    await cluster.ok("start", "migrate");
    await untilRecorded(cluster, "migrate");
    const { target: before } = await api.unit("app.service");

    await worker.powerOff();
    await waitFor("the failover", async () => {
      const { run, target } = await api.unit("app.service");
      return run.type === "running" && target !== before;
    });
    const [app, migrate] = [await api.unit("app.service"), await api.unit("migrate.service")];
    expect(migrate.target).toBe(app.target);
  },
);
