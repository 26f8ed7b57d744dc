import { mkdirSync, rmSync } from "node:fs";
import { isFree } from "@flotilla/test-support";
import { FlotillaCluster } from "../cluster/flotilla-cluster.js";
import type { RealProcess } from "../process/real-process.js";
import { ComposeDemo } from "./compose-demo.js";
import { containerDemo } from "./container-demo.js";
import { startDashboard } from "./dashboard.js";
import { canRunCompose, containerBusybox } from "./prerequisites.js";
import { processDemo } from "./process-demo.js";
import { bold, dim, relative, say, step } from "./progress.js";
import { CHECKOUT_SITE, portsOf, type Site } from "./site.js";
import { type Application, printUsage, type Scenario } from "./usage.js";

const HELP = `npm start [-- OPTIONS]

  --once        stop the cluster after the demo instead of leaving it running
  --fresh       delete the data of earlier runs first
  --loopback    run single containers on this host's network, where image registries are reachable
  --processes   run plain processes instead of containers, and install nothing
`;

/**
 * Runs the demo: a cluster that runs a real unit and survives the loss of a member. Resolves to the
 * exit code.
 */
export async function demo(args: readonly string[], site: Site = CHECKOUT_SITE): Promise<number> {
  const known = ["--once", "--fresh", "--loopback", "--processes"];
  const unknown = args.find((arg) => !known.includes(arg));
  if (unknown !== undefined) {
    process.stdout.write(HELP);
    return unknown === "--help" ? 0 : 2;
  }
  const { directory } = site;
  // A running demo holds the ports, and its data must stay.
  if (!(await portsAreFree(site))) return 1;
  if (args.includes("--fresh")) rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  // Keeps the code cache of the demo's commands out of the user's home.
  process.env["XDG_CACHE_HOME"] = directory;
  const busybox = args.includes("--processes") ? undefined : await containerBusybox();
  const isolated = busybox !== undefined && !args.includes("--loopback") && canRunCompose();
  const scenario = isolated ? new ComposeDemo(site, busybox) : await loopbackDemo(site, busybox);
  const stopping = stopOnSignal();
  let dashboard: RealProcess | undefined;
  const work = async (): Promise<void> => {
    await scenario.run();
    const started = startDashboard(scenario.endpoints, directory);
    dashboard = started.command;
    say(`\n${bold("Dashboard")}: ${await started.url}`);
    if (args.includes("--once")) return;
    await scenario.printUsage();
    await stopping;
  };
  try {
    await Promise.race([work(), stopping]);
  } catch (error) {
    say();
    say(`The demo failed: ${error instanceof Error ? error.message : String(error)}`);
    say(`Logs: ${relative(scenario.directory)}/n1.log, n2.log, n3.log`);
    return 1;
  } finally {
    await dashboard?.kill();
    await step("stopping the members", () => scenario.stop());
  }
  say(dim(`The data stays in ${relative(directory)}: the next npm start finds it.`));
  return 0;
}

/** Three machines that share this host's network, with containers if there is a busybox. */
async function loopbackDemo(site: Site, busybox: string | undefined): Promise<Scenario> {
  const { directory, members } = site;
  const cluster = await FlotillaCluster.create({ directory, ports: members, clusterId: "demo" });
  let application: Application;
  return {
    directory,
    endpoints: cluster.members.map(({ socket }) => socket),
    async run() {
      say(bold("Three flotillad processes, each a machine with a data directory"));
      await step("starting n1, n2, n3 and waiting for a leader", () => cluster.startAll());
      application = await (busybox === undefined
        ? processDemo(cluster, site)
        : containerDemo(cluster, site, busybox));
    },
    printUsage: () => printUsage(cluster, directory, application),
    stop: () => cluster.stopAll(),
  };
}

async function portsAreFree(site: Site): Promise<boolean> {
  for (const port of portsOf(site)) {
    if (await isFree(port)) continue;
    say(`Port ${port} of 127.0.0.1 is in use: is the demo running already, in another terminal?`);
    say("Stop it there with Ctrl-C, or stop what listens on that port, then try again.");
    return false;
  }
  return true;
}

function stopOnSignal(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      // Keep the handler installed: a second Ctrl-C must not exit before the members have stopped.
      process.on(signal, () => resolve());
    }
  });
}
