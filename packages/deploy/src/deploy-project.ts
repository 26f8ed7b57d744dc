import { isAbsolute, resolve } from "node:path";
import type { Client, DeploymentInfo } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { type LoadOptions, loadProject } from "@flotilla/compose";
import type { DeployContext } from "./context.js";
import { reportFailure } from "./deployment/report-failure.js";
import { requireDone } from "./deployment/require-done.js";
import { DeployError } from "./errors.js";
import { observe } from "./observe.js";
import type { DeployOptions } from "./options.js";
import { rememberedOptions } from "./project/remembered-options.js";
import { type LoadProject, selectServices } from "./project/selection.js";
import type { ProjectPlan } from "./up/project-plan.js";
import { runUp, type Up, type UpOutcome } from "./up/run-up.js";
import { findUnservedRoutes } from "./up/served-routes.js";
import type { UpSettings } from "./up/settings.js";

/** The result of {@link deployProject}. */
export interface DeployResult {
  /** The plan that was carried out. */
  readonly plan: ProjectPlan;
  /** The last state of the deployment. It is absent if the project was up to date. */
  readonly deployment: DeploymentInfo | undefined;
}

/**
 * Deploys a Compose project, as `flotilla compose up` does. It loads the files, waits for the project's
 * other deployments, builds and pulls images, uploads secrets and local paths, and follows the deployment
 * until the containers are healthy and ingress has their routes.
 *
 * Rejects with a {@link DeployError}, with a `ComposeError` for a faulty file, or with a `ClientError` for
 * a failed request or build.
 *
 * @example
 * ```ts
 * const { plan } = await deployProject(client, { directory: "/srv/shop", onEvent: console.log });
 * ```
 */
export async function deployProject(client: Client, options: DeployOptions): Promise<DeployResult> {
  const { plan, deployment } = await loadAndRun(client, options, { dryRun: false });
  return { plan, deployment };
}

/**
 * Returns what {@link deployProject} would do now, after the same checks. It changes nothing, and does not
 * wait for other deployments.
 *
 * @example
 * ```ts
 * const { services } = await planProject(client, { directory: "/srv/shop" });
 * ```
 */
export async function planProject(client: Client, options: DeployOptions): Promise<ProjectPlan> {
  const { plan } = await loadAndRun(client, options, { dryRun: true });
  return plan;
}

function loadAndRun(
  api: Client,
  options: DeployOptions,
  mode: Pick<UpSettings, "dryRun">,
): Promise<UpOutcome> {
  const { environment = {} } = options;
  return observe(api, options, async (context) => {
    const up = await parse(context, options, mode);
    const outcome = await runUp({ ...context, environment }, up);
    return mode.dryRun ? outcome : requireServed(context, outcome, up.settings);
  });
}

/** Adds the routes that are not served to the deployment's undone work. Throws unless they are accepted. */
async function requireServed(
  context: DeployContext,
  outcome: UpOutcome,
  { wait }: UpSettings,
): Promise<UpOutcome> {
  const { planned, plan, deployment: done } = outcome;
  const { read, isLimited } = planned;
  const unserved = await findUnservedRoutes(context, plan, read.services, { isLimited, wait });
  if (unserved.length === 0) return outcome;

  const deployment = done && { ...done, undone: [...(done.undone ?? []), ...unserved] };
  requireDone(context, unserved, deployment);
  return { ...outcome, ...(deployment && { deployment }) };
}

/** Checks the options, loads the files and reports their warnings. */
async function parse(
  context: DeployContext,
  options: DeployOptions,
  mode: Pick<UpSettings, "dryRun">,
): Promise<Up> {
  const beganMs = performance.now();
  const { environment, name, services = [] } = options;
  const load: LoadProject = async (choice) =>
    loadProject({ ...(await loadOptionsOf(options)), ...choice });

  try {
    const settings = { ...settingsOf(options), named: services, ...mode };
    const selection = await selectServices(load, services);
    for (const { message, location } of selection.project.warnings) {
      context.warn({
        code: "compose-file",
        message: harmless(message),
        ...(location && { location }),
      });
    }
    return { selection, settings, beganMs };
  } catch (error) {
    const given = name || environment?.["COMPOSE_PROJECT_NAME"];
    const findProject = async (): Promise<string> => given || (await load({})).name;
    if (!mode.dryRun) await reportFailure(context, { findProject, services, error });
    throw error;
  }
}

/** Returns the options with which the command would load the project, if it ran in `directory`. */
async function loadOptionsOf(options: DeployOptions): Promise<LoadOptions> {
  const { directory, files, name, profiles, envFiles } = options;
  if (typeof directory !== "string" || !isAbsolute(directory)) {
    const message = `cannot load a project from ${JSON.stringify(directory)}: directory must be an absolute path`;
    throw new DeployError("invalid-argument", message, { hint: "use resolve() of node:path" });
  }
  const cwd = resolve(directory);
  // The caller's PWD would make `${PWD}/data` another path.
  const environment = { ...options.environment, PWD: cwd };
  const given = { cwd, environment, files, name, profiles, envFiles };
  return { ...given, ...(await rememberedOptions(given)) };
}

/** Returns the settings that the options give. Throws for a value that the types would refuse. */
function settingsOf(options: DeployOptions): UpSettings {
  const { build, pull, wait, scale = {}, forceRecreate = false, removeOrphans = false } = options;
  if (pull !== undefined && !["always", "missing", "never"].includes(pull)) {
    const message = `cannot use pull: ${JSON.stringify(pull)}; it must be always, missing or never`;
    throw new DeployError("invalid-argument", message);
  }
  const replicas = new Map(Object.entries(scale));
  for (const [service, count] of replicas) {
    if (Number.isInteger(count) && count >= 0) continue;
    const message = `cannot scale ${service} to ${count}: the count must be a whole number of at least 0`;
    throw new DeployError("invalid-scale", message);
  }
  return {
    deps: true,
    forceRecreate,
    removeOrphans,
    ...(build !== undefined && { build }),
    ...(pull !== undefined && { pull }),
    ...(wait !== undefined && { wait }),
    ...(replicas.size > 0 && { replicas }),
  };
}
