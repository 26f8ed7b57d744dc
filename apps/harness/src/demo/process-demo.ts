import { waitFor } from "@flotilla/test-support";
import type { FlotillaCluster, Member } from "../cluster/flotilla-cluster.js";
import { askWeb, failOver } from "./failover.js";
import { bold, dim, relative, say, step } from "./progress.js";
import type { Site } from "./site.js";
import type { Application } from "./usage.js";
import { prepareWebUnit, TEMPLATE } from "./web-unit.js";

const INSTANCES = ["web@1.service", "web@2.service"];
const portOf = (unit: string, { webPort }: Site): number => webPort + Number(unit.charAt(4));

/** Runs a web service as plain processes, kills a machine, and waits for the service to move. */
export async function processDemo(cluster: FlotillaCluster, site: Site): Promise<Application> {
  await runWeb(cluster, site);
  await surviveDeath(cluster, site);
  return { name: "web", port: portOf("web@1.service", site), commands: [] };
}

async function runWeb(cluster: FlotillaCluster, site: Site): Promise<void> {
  const [first] = cluster.members as [Member];
  const before = await first.api.units();
  if (before.length > 0) {
    say(dim(`  found ${before.length} units of an earlier run`));
  }
  const { path, content } = prepareWebUnit(site);
  await step(`submitting ${relative(path)}`, () =>
    first.api.put(TEMPLATE, { content, desired: "inactive", replace: true }),
  );
  await step("starting web@1 and web@2 (Conflicts= keeps them apart)", async () => {
    for (const name of INSTANCES) {
      await first.api.put(name, { content, desired: "launched", replace: true });
    }
    await Promise.all(INSTANCES.map((name) => untilActive(first, name)));
  });
  await step("finding the endpoints through discovery and asking them over HTTP", async () => {
    const { endpoints } = await waitFor("both endpoints", async () => {
      const info = await first.api.service("web");
      return info.endpoints.length === INSTANCES.length && info;
    });
    await Promise.all(endpoints.map(({ port }) => waitFor("an answer", () => askWeb(port))));
  });
  await showUnits(cluster, first, site);
}

async function untilActive(member: Member, name: string): Promise<void> {
  await waitFor(`${name} to run`, async () => {
    const unit = await member.api.unit(name);
    return unit.states.some(({ active, hash }) => active === "active" && hash === unit.hash);
  });
}

async function showUnits(cluster: FlotillaCluster, member: Member, site: Site): Promise<void> {
  const machines = new Map((await member.api.machines()).map(({ id, name }) => [id, name]));
  const states = await member.api.states();
  for (const { name, machine, active, sub } of states.filter(({ name }) =>
    INSTANCES.includes(name),
  )) {
    const port = portOf(name, site);
    const { pid } = await waitFor(`${name} to answer`, () => askWeb(port));
    const where = machines.get(machine) ?? machine;
    say(`    ${name}  ${where}  ${active}/${sub}  http://127.0.0.1:${port}  pid ${pid}`);
  }
  const leader = (await member.api.cluster()).store.leader;
  say(dim(`    store leader ${leader}, members ${cluster.members.map((m) => m.name).join(" ")}`));
}

async function surviveDeath(cluster: FlotillaCluster, site: Site): Promise<void> {
  const [unit] = INSTANCES as [string];
  say();
  say(bold(`Killing (SIGKILL) the member that runs ${unit}`));
  const { from, to, milliseconds } = await failOver(cluster, unit, portOf(unit, site));
  say(
    `    ${unit} moved from ${from.name} to ${to.name} and answers again: ${bold(`${(milliseconds / 1_000).toFixed(1)} s`)} after the kill`,
  );
  await step(`starting ${from.name} again`, async () => {
    from.start();
    await from.ready();
  });
  await showUnits(cluster, from, site);
}
