import { execFile } from "node:child_process";
import { copyFileSync, cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { waitFor } from "@flotilla/test-support";
import { FLOTILLA, REPOSITORY } from "../cluster/executables.js";
import type { FlotillaCluster, Member } from "../cluster/flotilla-cluster.js";
import { bold, say, step } from "./progress.js";
import { type Site, withSitePorts } from "./site.js";
import type { Application } from "./usage.js";

const IMAGE = "localhost/hello";
const TEMPLATE = "hello@.container";

interface Instance {
  readonly unit: string;
  readonly port: number;
}

/** Builds an image on n1, runs it on all machines, kills n1, and waits for its container to move. */
export async function containerDemo(
  cluster: FlotillaCluster,
  site: Site,
  busybox: string,
): Promise<Application> {
  const [builder, witness] = cluster.members as [Member, Member];
  const instances = [1, 2, 3].map((i) => ({ unit: `hello@${i}.service`, port: site.webPort + i }));
  const context = join(site.directory, "image");
  rmSync(context, { recursive: true, force: true });
  cpSync(join(REPOSITORY, "examples/image"), context, { recursive: true });
  copyFileSync(busybox, join(context, "busybox"));
  const template = join(context, TEMPLATE);
  writeFileSync(template, withSitePorts(readFileSync(template, "utf8"), site));
  await removeEarlierUnits(builder);

  say();
  say(bold("Building examples/image on n1, without a network or a registry, and running it"));
  await flotilla(builder, context, "image", "build", "--network=none", "-t", IMAGE, ".");
  await flotilla(builder, context, "submit", TEMPLATE);
  await flotilla(builder, context, "scale", "hello@", "3");
  await showInstances(witness, instances);

  const builderId = await builder.machineId();
  const { unit, port } = await instanceOn(witness, builderId, instances);
  say();
  say(bold(`Killing (SIGKILL) ${builder.name}, which built the image and runs ${unit}`));
  const start = performance.now();
  await builder.kill();
  const machine = await waitFor(
    `${unit} to answer from another machine`,
    async () => {
      const now = await machineOf(witness, unit);
      return now !== builderId && (await ask(port)) !== "" && now;
    },
    { intervalMs: 50 },
  );
  const seconds = `${((performance.now() - start) / 1_000).toFixed(1)} s`;
  const { name } = await cluster.byMachine(machine);
  say(
    `    ${unit} moved from ${builder.name} to ${name} and answers again: ${bold(seconds)} after the kill`,
  );
  await step(`starting ${builder.name} again`, async () => {
    builder.start();
    await builder.ready();
  });
  await showInstances(witness, instances);
  const commands = ["image ls", "exec hello@1 ps", `run --rm ${IMAGE} uname -a`];
  return { name: "hello", port: instances[0]!.port, commands };
}

/** Runs the command line as a user would, and prints the command. */
async function flotilla(member: Member, cwd: string, ...args: string[]): Promise<void> {
  const env = { ...process.env, FLOTILLA_ENDPOINT: member.socket };
  await step(`flotilla ${args.join(" ")}`, () =>
    promisify(execFile)(process.execPath, [FLOTILLA, ...args], { cwd, env }),
  );
}

/** Instances from an earlier run would stay where its failover left them. */
async function removeEarlierUnits({ api }: Member): Promise<void> {
  const isOurs = ({ name }: { readonly name: string }): boolean => name.startsWith("hello@");
  for (const { name } of (await api.units()).filter(isOurs)) await api.destroy(name);
  await waitFor("earlier instances to stop", async () => !(await api.states()).some(isOurs));
}

async function instanceOn(
  witness: Member,
  machine: string,
  instances: readonly Instance[],
): Promise<Instance> {
  for (const instance of instances) {
    if ((await machineOf(witness, instance.unit)) === machine) return instance;
  }
  throw new Error("n1 got no instance, because other units run there. Try npm start -- --fresh");
}

async function showInstances(member: Member, instances: readonly Instance[]): Promise<void> {
  for (const { unit, port } of instances) {
    const id = await waitFor(`${unit} to run`, () => machineOf(member, unit));
    const answer = await waitFor(`${unit} to answer`, () => ask(port));
    const name = (await member.api.machines()).find((machine) => machine.id === id)?.name;
    say(`    ${unit}  ${name}  http://127.0.0.1:${port}  ${answer}`);
  }
}

/** The machine on which the unit is active. */
async function machineOf({ api }: Member, unit: string): Promise<string | undefined> {
  return (await api.unit(unit)).states.find(({ active }) => active === "active")?.machine;
}

async function ask(port: number): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(1_000) });
  if (!response.ok) throw new Error(`port ${port} answered ${response.status}`);
  return (await response.text()).trim();
}
