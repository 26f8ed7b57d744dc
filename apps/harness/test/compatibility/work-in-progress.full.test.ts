import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { processesOf, runIn } from "../observe.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { untilMigrated } from "./data-version.js";
import { hasRelease, releasedBuild } from "./release.js";

const LONG = { timeoutMs: 180_000 * PATIENCE, intervalMs: 500 };
const REPLICAS = ["shop-web@1", "shop-web@2"];
/** The jobs that run during the update: a deployment's, a command's and a timer's. */
const RUNNING_JOBS = ["migrate", "manual", "timed"];

/** Files that count the runs of jobs, and gates that a job or a health check waits for. */
class Ledger {
  readonly runs = join(temporaryDirectory(), "runs");
  readonly gates = join(temporaryDirectory(), "gates");

  constructor() {
    for (const directory of [this.runs, this.gates]) mkdirSync(directory);
  }

  open(...gates: string[]): void {
    for (const gate of gates) writeFileSync(join(this.gates, gate), "");
  }

  /** Returns the shell script of a job that ends once its gate is open. */
  job(name: string): string {
    const file = join(this.runs, name);
    const wait = `until test -e ${join(this.gates, name)}; do sleep 0.2; done`;
    return `echo start >>${file}; ${wait}; echo end >>${file}`;
  }

  /** Returns what each job has written. */
  read(): Record<string, string> {
    const textOf = (name: string) => readFileSync(join(this.runs, name), "utf8");
    return Object.fromEntries(readdirSync(this.runs).map((name) => [name, textOf(name)]));
  }
}

/** Returns a version of the project. `broken` exits at once, and `new` adds a job with a dependant. */
function modelOf(ledger: Ledger, version: string) {
  const { runs, gates } = ledger;
  const placement = { constraints: ["node.labels.role==worker"] };
  const job = (name: string) =>
    script(ledger.job(name), {
      volumes: [`${runs}:${runs}`, `${gates}:${gates}:ro`],
      deploy: { placement },
    });
  const server = (text: string, more: object) =>
    script(text, { restart: "always", deploy: { placement }, ...more });
  const web = server(version === "broken" ? "exit 1" : "exec sleep 9999", {
    environment: { VERSION: version },
    volumes: [`${gates}:${gates}:ro`],
    healthcheck: {
      test: `test -e ${gates}/web-${version}`,
      start_period: "10m",
      start_interval: "500ms",
    },
    depends_on: { seed: { condition: "service_completed_successfully" } },
    deploy: { placement, replicas: 2, update_config: { parallelism: 1, monitor: "2s" } },
  });
  const added = {
    migrate: job("migrate"),
    api: server("exec sleep 9999", {
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    }),
  };
  return {
    services: { seed: job("seed"), web, ...(version === "new" ? added : {}) },
    "x-flotilla": { binds: { [runs]: "host", [gates]: "host" } },
  };
}

/** Starts a leader and a worker of the last release. `update` gives one of them this source. */
async function startReleasedCluster() {
  const release = join(await releasedBuild(), "bin");
  const bins = { leader: "", worker: "" };
  for (const role of Object.keys(bins)) {
    bins[role] = join(temporaryDirectory(), role);
    symlinkSync(release, bins[role]);
  }
  const flags = ["--ingress=false"];
  const options = { machines: 1, bin: bins.leader, flags };
  const cluster = untilFinished(await startNetworkCluster(options));
  const worker = await cluster.addMachine("n2", [...flags, "--metadata=role=worker"], bins.worker);
  await worker.join((await cluster.api.membership.createJoinToken({ role: "worker" })).token);
  await waitFor("the worker", async () => (await cluster.api.machines()).length === 2);
  await cluster.loadBusybox();

  async function update(role: string): Promise<void> {
    rmSync(bins[role]);
    symlinkSync(join(REPOSITORY, "bin"), bins[role]);
    await (role === "leader" ? cluster.machines[0] : worker).restartDaemon();
  }

  return { cluster, update, released: `"${process.execPath}" "${release}/flotilla"` };
}

it.runIf(hasRelease && canRunNetworkCluster).each([
  { during: ["leader", "worker"], afterwards: [] },
  { during: ["leader"], afterwards: ["worker"] },
  { during: ["worker"], afterwards: ["leader"] },
])(
  "an update of $during during a rollout, jobs and a timer's run repeats and loses nothing",
  { timeout: 900_000 * PATIENCE },
  async ({ during, afterwards }) => {
    const { cluster, update, released } = await startReleasedCluster();
    const { api } = cluster;
    const ledger = new Ledger();
    const model = (version: string) => modelOf(ledger, version);
    const project = shellProject(cluster, "shop", model("old"));

    async function untilWebRuns(version: string): Promise<void> {
      const read = () => Promise.all(REPLICAS.map((one) => runIn(api, one, "echo -n $VERSION")));
      const runs = async () => (await read()).every((one) => one === version);
      await waitFor(`version ${version} of web`, runs, LONG);
    }

    async function expectJobsToRest(): Promise<void> {
      const names = ["shop-seed@1", "shop-migrate@1", "manual", "timed"];
      const isBusy = ({ name, mainPid }) => mainPid && names.includes(name.replace(".service", ""));
      await waitFor("the jobs' ends", async () => !(await api.states()).some(isBusy), LONG);
      const once = "start\nend\n";
      expect(ledger.read()).toEqual({ seed: once, migrate: once, manual: once, timed: once });
    }

    // The release deploys a version that works, and one that does not.
    ledger.open("seed", "web-old");
    await project.ok(`${released} compose up`);
    project.write(model("broken"));
    expect((await project.run(`${released} compose up`)).code).toBe(1);
    await untilWebRuns("old");

    // It begins a rollout and three jobs, which all wait at their gates.
    const unitOf = (name: string) =>
      `[Service]\nType=oneshot\nExecStart=/bin/sh -c "${ledger.job(name)}"\n` +
      "[X-Fleet]\nMachineMetadata=role=worker\n";
    const timer = "[Timer]\nOnActiveSec=0\nOnUnitActiveSec=1h\n";
    await api.put("manual.service", { content: unitOf("manual"), desired: "launched" });
    await api.put("timed.service", { content: unitOf("timed"), desired: "inactive" });
    await api.put("timed.timer", { content: timer, desired: "launched" });
    project.write(model("new"));
    const up = project.run(`${released} compose up`);
    await waitFor("the jobs", () => RUNNING_JOBS.every((name) => ledger.read()[name]), LONG);
    const newReplica = await waitFor("a new replica", async () => {
      for (const { name, mainPid } of await api.states()) {
        if (!name.startsWith("shop-web@") || !mainPid) continue;
        const version = await runIn(api, name.replace(".service", ""), "echo -n $VERSION");
        if (version === "new") return name;
      }
      return undefined;
    });
    const { id, phase } = (await api.deployments.list("shop")).at(-1);
    expect(phase, `${newReplica} is not healthy yet`).toBe("running");

    // The daemons adopt all of that.
    const before = await processesOf(api);
    for (const role of during) await update(role);
    await expect.poll(() => processesOf(api), { timeout: LONG.timeoutMs }).toEqual(before);

    ledger.open("web-new", ...RUNNING_JOBS);
    const deployment = await waitFor(
      "the deployment's end",
      async () => {
        const all = await api.deployments.list("shop");
        return all.find((one) => one.id === id && one.phase !== "running");
      },
      LONG,
    );
    expect(deployment.phase, JSON.stringify(deployment.failure)).toBe("done");
    await up;
    await untilWebRuns("new");
    await waitFor("the job's dependant", () => runIn(api, "shop-api@1", "echo up"), LONG);
    await expectJobsToRest();

    const completed = await processesOf(api);
    for (const role of afterwards) await update(role);
    await untilMigrated((key) => cluster.ok("kv", "get", "--print-value-only", key));
    await expect.poll(() => processesOf(api), { timeout: LONG.timeoutMs }).toEqual(completed);

    // The servers wait for their jobs, so a repeated job would start before them.
    await cluster.powerOff();
    await cluster.powerOn();
    await untilWebRuns("new");
    await waitFor("the job's dependant", () => runIn(api, "shop-api@1", "echo up"), LONG);
    await expectJobsToRest();

    await project.ok("flotilla compose rollback");
    await untilWebRuns("old");
    await expectJobsToRest();
  },
);
