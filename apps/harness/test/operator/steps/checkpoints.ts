// Checkpoints, and rollbacks with data.
import { setTimeout as sleep } from "node:timers/promises";
import { isActiveDeployment } from "@flotilla/client/internal";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import type { Dice } from "../../../src/process/dice.js";
import { broken } from "../../simulation/promises/wording.js";
import { machinesAreUp, settle } from "../invariants.js";
import type { Project, Row, Versions, Volume } from "../model.js";
import { type Site, WAIT } from "../site.js";
import { deploy, ensureUp } from "./projects.js";

/** The state of a project that a checkpoint must hold. */
interface Kept {
  readonly revision: number;
  readonly at: number;
  readonly versions: Versions;
  readonly rows: ReadonlyMap<Volume, readonly Row[]>;
}

const compose = ({ directory }: Project) => `flotilla compose -f ${directory}/compose.yaml`;

/** Reads the checkpoint of the last deployment. No container wrote at its instant. */
async function keptBy(site: Site, project: Project, versions: Versions): Promise<Kept> {
  const { checkpointOf: revision } = (await site.api.deployments.list(project.name)).at(-1);
  const history = await site.api.projects.revisions(project.name);
  const { at, data } = history.find((one) => one.revision === revision).checkpoint;
  const volumes = project.services.flatMap((service) => service.volumes);
  const running = volumes.filter(({ service }) => versions.get(service) !== undefined);
  expect(data).toEqual(expect.arrayContaining(running.map(({ name }) => name)));
  const rows = volumes
    .filter(({ name }) => data.includes(name))
    .map((volume) => [volume, volume.rows.filter((row) => row.acknowledgedAt < at)] as const);
  return { revision, at, versions, rows: new Map(rows) };
}

async function upgrade(site: Site, dice: Dice): Promise<[Project, Kept]> {
  const project = dice.pick(site.projects);
  await ensureUp(site, project);
  const { versions } = project;
  const version = site.nextVersion();
  site.name(...project.services);
  await site.ok(`VERSION=${version} ${compose(project)} up --checkpoint`);
  project.previous = versions;
  for (const service of project.services) if (!service.isOptional) service.version = version;
  const kept = await keptBy(site, project, versions);
  await settle(site);
  return [project, kept];
}

/** Records a rollback that has switched the data, and returns the checkpoint that undoes it. */
async function restored(site: Site, project: Project, kept: Kept): Promise<Kept> {
  const undo = await keptBy(site, project, project.versions);
  for (const [volume, rows] of kept.rows) volume.replace(undo.at, { rows, endedAt: kept.at });
  project.previous = undo.versions;
  project.versions = kept.versions;
  return undo;
}

export async function checkpoint(site: Site, dice: Dice): Promise<void> {
  await upgrade(site, dice);
}

/** Rolls an upgrade back, and sometimes undoes that with the command that it prints. */
export async function rollbackData(site: Site, dice: Dice): Promise<void> {
  const [project, kept] = await upgrade(site, dice);
  const output = await site.ok(`${compose(project)} rollback --data --yes`);
  const undo = await restored(site, project, kept);
  if (dice.chance(0.5)) return;
  await settle(site);
  await site.ok(`${/To undo it: (.*)/.exec(output)[1]} --yes`);
  await restored(site, project, undo);
}

/** The checkpoint's image is neither tagged nor that of the previous revision when images are pruned. */
export async function prune(site: Site, dice: Dice): Promise<void> {
  await ensureUp(site, ...site.projects);
  await site.rebuild();
  const [project, kept] = await upgrade(site, dice);
  await site.rebuild();
  await deploy(site, project);
  await site.ok("flotilla image prune");
  await settle(site);
  await site
    .ok(`${compose(project)} rollback --data --yes ${kept.revision}`)
    .catch((cause: Error) => {
      throw new Error(broken(2, cause.message));
    });
  await restored(site, project, kept);
}

/** A machine loses power during the rollback. The project ends wholly before or wholly after it. */
export async function rollbackDataWithFault(site: Site, dice: Dice): Promise<void> {
  const [project, kept] = await upgrade(site, dice);
  const victim = dice.pick(site.machines);
  site.avoid(victim);
  site.name(...site.services);
  await site.ok(`${compose(project)} rollback --data --yes --detach`);
  await sleep(dice.pick([0, 250, 500, 1_000, 2_000, 4_000]));
  await site.powerOff(victim);
  await site.powerOn(victim);
  await machinesAreUp(site);
  const ended = async () => {
    const last = (await site.api.deployments.list(project.name)).at(-1);
    return !isActiveDeployment(last) && last;
  };
  const { data, phase } = await waitFor("the end of the rollback", ended, WAIT);
  site.note(`the rollback is ${phase}, and its data ${data}`);
  if (data === "done") await restored(site, project, kept);
  // A failed revision is no target of `rollback`, so the next step that needs one deploys first.
  project.previous = undefined;
}
