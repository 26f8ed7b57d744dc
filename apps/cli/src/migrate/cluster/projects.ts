// Applies the operations of `flotilla compose` to a project, without their output.

import { createHash } from "node:crypto";
import type { Client, UnitInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import type { Project, Service } from "@flotilla/compose";
import { type DeployOptions, deployProject, planProject } from "@flotilla/deploy";
import type { UpSettings } from "@flotilla/deploy/internal";
import { deployedFiles, type ReadProject, readProject } from "@flotilla/deploy/internal";
import { Command } from "commander";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { deployContext } from "../../projects/deploy-context.js";
import { printDeployment } from "../../projects/deployment/print-deployment.js";
import { deploy } from "../../projects/deployment/submit.js";
import { type Invocation, loaderOf, loadWithSelection } from "../../projects/invocation.js";
import { loadComposeProject, withComposeErrors } from "../../projects/load-project.js";
import type { ProjectOptions } from "../journal/records.js";

/** A project's files, and the number of containers of each service that has any. */
export interface Deployable {
  readonly options: ProjectOptions;
  readonly environment: Environment;
  readonly replicas: Readonly<Record<string, number>>;
}

/** The options of an `up` that only creates containers, from the images that the cluster has. */
export const CREATE_ONLY: UpSettings = {
  deps: false,
  start: false,
  pull: "never",
  build: false,
  checkpoint: false,
};

/** The move copies Docker's volumes, and grants a proxy its variables, before it starts a container. */
const HANDLED_CONSEQUENCES = ["data-in-docker", "hidden-setting"];

/** Converts a project for the cluster. It changes nothing. */
export function convert(context: Context, project: Deployable): Promise<ReadProject> {
  return withComposeErrors(async () => {
    const invocation = invocationOf(context, project);
    const { names, scale } = await argumentsOf(invocation, project);
    const selection = await loadWithSelection(invocation, names);
    const settings = { ...CREATE_ONLY, replicas: new Map(Object.entries(scale)) };
    return readProject(deployContext(invocation.context), selection, settings);
  });
}

/** Returns a project's volumes. A service without a container may have data too. */
export function declaredVolumesOf({ project, data }: ReadProject): Project["volumes"] {
  return { ...data.wholeProject?.volumes, ...project.volumes };
}

/** Throws if a project's services write to a copy of a local path, which Docker would not see. */
export function requireInPlace({ binds }: ReadProject): void {
  const copied = binds.find(
    ({ inPlace, action, isWritable }) => isWritable && !inPlace && action !== "host",
  );
  if (copied === undefined) return;
  throw new CliError(`Flotilla uses a copy of ${copied.shown}, which Docker cannot take back`, {
    hint: `set x-flotilla.binds: { ${copied.shown}: in-place }; a deployed project then needs an up`,
  });
}

/** Throws if a project's containers could not be created, or if the user refuses a consequence. */
export function checkCreation(context: Context, project: Deployable): Promise<void> {
  return withComposeErrors(async () => {
    const { consequences = [] } = await planProject(
      context.api,
      await creationOf(context, project),
    );
    const open = consequences.filter(({ code }) => !HANDLED_CONSEQUENCES.includes(code));
    await context.consent.require(open);
  });
}

/** Creates a project's containers, and starts none. */
export function createProject(context: Context, project: Deployable): Promise<void> {
  return withComposeErrors(async () => {
    const creation = await creationOf(context, project);
    await printDeployment(silent(context), { onlyCreates: true }, (printing) => {
      const accept = [...(printing.accept ?? []), ...HANDLED_CONSEQUENCES];
      return deployProject(context.api, { ...creation, ...printing, accept });
    });
  });
}

async function creationOf(context: Context, project: Deployable): Promise<DeployOptions> {
  const invocation = invocationOf(context, project);
  const { names, scale } = await argumentsOf(invocation, project);
  const { environment } = project;
  return { ...CREATE_ONLY, environment, load: loaderOf(invocation), services: names, scale };
}

/** Starts these units, and records the `completed` ones as such. All others stay stopped. */
export async function startProject(
  context: Context,
  project: string,
  units: readonly string[],
  completed: readonly string[] = [],
): Promise<void> {
  if (units.length + completed.length === 0) return;
  const resume = { completed, at: Date.now() };
  await deploy(silent(context), project, { action: "start", units, resume });
}

/** Stops all containers and schedules of a project. Throws if a machine has not confirmed that. */
export async function stopProject(context: Context, project: string): Promise<void> {
  const { api } = context;
  await cancelDeployments(api, project);
  const units = (await unitsOf(api, project)).map(({ name }) => name);
  if (units.length === 0) return;

  // The named units include those of inactive profiles.
  await deploy(silent(context), project, { action: "stop", units, scope: {} });
}

/** Removes a project's containers. Its volumes, images and history stay. */
export async function removeProject(context: Context, project: string): Promise<void> {
  if ((await unitsOf(context.api, project)).length === 0) return;
  await deploy(silent(context), project, { action: "down" });
}

/** Lists a project's units, with its one-off containers. */
export async function unitsOf(api: Client, project: string): Promise<UnitInfo[]> {
  return (await api.units()).filter((unit) => projectOfUnit(unit) === project);
}

/** Returns the Compose project of a unit, or of a container of `compose run`. */
export function projectOfUnit(unit: UnitInfo): string | undefined {
  const { oneOff } = unit;
  return oneOff?.command === "compose" ? oneOff.project : composeServiceOf(unit)?.project;
}

/** Returns a digest that changes with a project's settings, images and replicas. */
export async function signatureOf(api: Client, project: string): Promise<string> {
  const units = (await unitsOf(api, project)).filter(({ compose, pod }) => compose && !pod);
  const hashes = units.map(({ name, hash }) => `${name} ${hash}`);
  // A change in place keeps a unit's hash.
  const files = await deployedFiles(api, project, units);
  return createHash("sha256")
    .update([...hashes, ...files.values()].sort().join("\n"))
    .digest("hex");
}

/** Cancels the deployment that an interrupted command has left, so that the next need not wait for it. */
async function cancelDeployments(api: Client, project: string): Promise<void> {
  const deployments = await api.deployments.list(project);
  for (const { id } of deployments.filter(isActiveDeployment))
    await api.deployments.cancel(project, id);
}

/** Returns the services to name and to scale, as far as the containers differ from the files. */
async function argumentsOf(
  { command, environment }: Invocation,
  { replicas }: Deployable,
): Promise<{ names: string[]; scale: Record<string, number> }> {
  const { services } = await loadComposeProject(command, environment, { quiet: true });
  const differing = Object.entries(services).filter(
    ([name, service]) => replicasOf(service) !== (replicas[name] ?? 0),
  );
  const isPartial = differing.some(([name]) => !replicas[name]);
  const scaled = differing.flatMap(([name]) =>
    replicas[name] ? [[name, replicas[name]] as const] : [],
  );
  return { names: isPartial ? Object.keys(replicas) : [], scale: Object.fromEntries(scaled) };
}

/** Returns the number of containers that a service's definition asks for. */
export function replicasOf({ scale, deploy }: Service): number {
  return scale ?? deploy?.replicas ?? 1;
}

/** Returns the replicas of a project, given the service of each container. */
export function countByService(services: readonly string[]): Deployable["replicas"] {
  const countOf = (service: string): number => services.filter((other) => other === service).length;
  return Object.fromEntries(services.map((service) => [service, countOf(service)]));
}

function invocationOf(context: Context, { options, environment }: Deployable): Invocation {
  const compose = new Command("compose")
    .setOptionValue("projectName", options.name)
    .setOptionValue("projectDirectory", options.directory)
    .setOptionValue("file", options.files)
    .setOptionValue("envFile", options.envFiles)
    .setOptionValue("profile", options.profiles);
  const inFolder = { ...environment, PWD: options.directory };
  return { context: silent(context), command: compose.command("up"), environment: inFolder };
}

function silent(context: Context): Context {
  return {
    ...context,
    output: context.output.writingBy(async () => undefined),
    note: () => undefined,
    warn: () => undefined,
  };
}
