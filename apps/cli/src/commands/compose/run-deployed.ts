// `compose run` without a Compose file. The cluster derives the container from the deployed service.

import type { PostOneOff } from "@flotilla/client";
import { splitCommand, storedNameOf } from "@flotilla/compose/internal";
import { StoredFiles } from "@flotilla/deploy/internal";
import { CliError } from "../../errors.js";
import {
  type MountPlan,
  parseRunMount,
  planMounts,
  type RunMount,
  writesToCopies,
} from "../../one-off/run-mounts.js";
import { assignments } from "../../options/repeatable-options.js";
import type { Invocation } from "../../projects/invocation.js";
import { ownMachine } from "../../projects/own-machine.js";
import { labelsOf, type RunInServiceOptions } from "./one-off-service.js";
import { startDeployed } from "./run-dependencies.js";
import { requireRulesInUnit } from "./run-jobs.js";

/** A one-off container that the cluster can run. */
export interface PreparedRun {
  readonly project: string;
  readonly content: string;
  readonly image: string;
  readonly mounts: MountPlan;
}

/** Starts a deployed service's dependencies, and returns its one-off container. */
export async function prepareDeployed(
  invocation: Invocation,
  project: string,
  [service = "", ...command]: readonly string[],
  options: RunInServiceOptions,
): Promise<PreparedRun> {
  const { context } = invocation;
  const { deployments } = context.api;
  refuseFileOptions(options);
  const given = (options.volume ?? []).map((text) => parseRunMount(text, process.cwd()));
  const request = { ...overridesOf(options), service, command };
  const derived = await deployments.oneOff(project, request);
  const { dependencies, machine, mountTargets } = derived;
  requireRulesInUnit(service, derived.content);

  if (options.deps) {
    const names = dependencies.map((each) => each.service);
    const awaited = dependencies.filter(({ isAwaited }) => isAwaited).map((each) => each.service);
    await startDeployed(context, project, names, awaited);
  }

  const unmounted = given.map(({ target }) => target);
  const mounts = await planMounts(context, await inProject(invocation, project, given), {
    own: given.length > 0 ? await ownMachine(context) : undefined,
    required: machine,
    targets: mountTargets.filter((target) => !unmounted.includes(target)),
  });
  const variables = await storeVariables(invocation, project, options);
  const { content, image } = await deployments.oneOff(project, {
    ...request,
    unmounted,
    volumes: mounts.volumes,
    hasCopies: writesToCopies(mounts),
    ...(mounts.machine !== undefined && { machine: mounts.machine }),
    ...(variables !== undefined && { variables }),
  });
  return { project, content, image, mounts };
}

function refuseFileOptions({ build, pull = "missing", removeOrphans }: RunInServiceOptions): void {
  const option =
    (build && "--build") ||
    (pull === "always" && "--pull") ||
    (removeOrphans && "--remove-orphans");
  if (!option) return;
  throw new CliError(`${option} needs a Compose file`, {
    hint: "leave it out to run the deployed image, or name the file with -f",
    exitCode: 2,
  });
}

function overridesOf(options: RunInServiceOptions): Omit<PostOneOff, "service"> {
  const { entrypoint, user, workdir, publish = [], capAdd = [], capDrop = [] } = options;
  return {
    ...(entrypoint !== undefined && { entrypoint: splitCommand(entrypoint).words }),
    ...(user !== undefined && { user }),
    ...(workdir !== undefined && { workingDirectory: workdir }),
    labels: labelsOf(options),
    publish,
    capAdd,
    capDrop,
    servicePorts: options.servicePorts === true,
    useAliases: options.useAliases === true,
  };
}

/** As with a file, `-v data:/data` names the project's volume `data` if it has one. */
async function inProject(
  { context }: Invocation,
  project: string,
  mounts: readonly RunMount[],
): Promise<RunMount[]> {
  const hasNames = mounts.some(({ kind, source }) => kind === "volume" && source !== undefined);
  const volumes = hasNames ? await context.api.volumes.list() : [];
  return mounts.map((mount) => {
    const source = `${project}_${mount.source}`;
    const isOwn = mount.kind === "volume" && volumes.some(({ name }) => name === source);
    return isOwn ? { ...mount, source } : mount;
  });
}

/** Stores the values of `-e` as a secret, because they are as private as the service's. Returns its name. */
async function storeVariables(
  { context, environment }: Invocation,
  project: string,
  { env }: RunInServiceOptions,
): Promise<string | undefined> {
  const variables = assignments(env, environment);
  if (Object.keys(variables).length === 0) return undefined;
  const stored = await StoredFiles.open(context.api, project);
  const value = Buffer.from(JSON.stringify(variables));
  const name = storedNameOf(project, "env.run", value, stored.fingerprint);
  await stored.store([{ kind: "secret", name, value, origin: "--env" }]);
  return name;
}
