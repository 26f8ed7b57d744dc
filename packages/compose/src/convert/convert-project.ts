import { dependencyOrder } from "../dependency-order.js";
import { ComposeError } from "../errors.js";
import type { Project } from "../model/project.js";
import { readingOnce } from "../mounts/reading-once.js";
import { planProjectMounts } from "./application.js";
import { checkProjectAutoUpdate } from "./auto-update.js";
import { readCheckpoints } from "./checkpoints.js";
import type { ProjectContext } from "./context.js";
import { convertServices, type WrittenService } from "./convert-services.js";
import { readDeployed } from "./deployed.js";
import { CURRENT_DIALECT } from "./dialects.js";
import { withBoundVolumes } from "./driver-options.js";
import { keepDeployedDialects } from "./keep-deployed.js";
import { checkProjectKeys } from "./key-support.js";
import { finishOneOff } from "./one-off.js";
import { Report } from "./report.js";
import { serviceFacts } from "./service-facts.js";
import { serviceMounts } from "./service-mounts.js";
import { StoredValues } from "./stored-values.js";
import type { Conversion, ConvertOptions, OneOffOptions } from "./types.js";

/**
 * Converts a project to `.container` and `.pod` units. It changes nothing, and reads only through
 * `options.files`.
 *
 * @throws ComposeError `unsupported`, with the file and line of every key that cannot be honoured.
 *
 * @example
 * ```ts
 * const { services } = await convertProject(await loadProject({ cwd }), { files });
 * for (const { file, content } of services) console.log(file, content);
 * ```
 */
export async function convertProject(
  project: Project,
  options: ConvertOptions,
): Promise<Conversion> {
  const context = await planProject(withBoundVolumes(project), {
    ...options,
    files: readingOnce(options.files),
    wholeProject: options.wholeProject && withBoundVolumes(options.wholeProject),
  });
  return convert(context);
}

/** Makes the decisions that concern several services, such as the treatment of local paths. */
async function planProject(project: Project, options: ConvertOptions): Promise<ProjectContext> {
  const report = new Report(project);
  checkProjectKeys(project, report);

  const mounts = serviceMounts(project, report);
  const deployed = readDeployed(options.deployed);
  const inputs = { project, options, mounts, deployed, report };
  const mountPlan = await planProjectMounts(inputs);

  const { privateVariables = "unit" } = options;
  const hidesVariables = (service: string): boolean =>
    privateVariables === "secret" ||
    (privateVariables === "unsupported" && deployed.get(service)?.hidesVariables === true);

  return {
    ...inputs,
    mountPlan,
    storedValues: new StoredValues(project, options, report),
    awaitedJobs: awaitedJobs(project),
    dialect: CURRENT_DIALECT,
    hidesVariables,
  };
}

async function convert(context: ProjectContext): Promise<Conversion> {
  const { project, options, mountPlan, report } = context;
  const current = await convertServices(dependencyOrder(project), context);
  checkProjectAutoUpdate(project, report);
  const checkpoints = readCheckpoints(options.wholeProject ?? project, mountPlan.binds, report);
  report.check();

  const written = await keepDeployedDialects(current, context);
  return {
    project: project.name,
    services: written.map(({ converted }) => ({ ...converted, facts: serviceFacts(converted) })),
    binds: [...mountPlan.binds.values()],
    hostPaths: mountPlan.hostPaths,
    checkpoints,
    notices: report.notices,
    keyOf: (service, line) => report.originOf(service, line),
    oneOffUnit: (service, oneOff) => convertOneOff(written, service, oneOff),
  };
}

/** Converts a service again with the same inputs, this time as a one-off container. */
async function convertOneOff(
  services: readonly WrittenService[],
  name: string,
  oneOff: OneOffOptions,
): Promise<string> {
  const service = services.find((candidate) => candidate.name === name);
  if (service === undefined || service.converted.pod !== undefined) {
    const cause = service
      ? "it shares its network through network_mode"
      : "there is no such service";
    throw new ComposeError(
      "unsupported",
      `cannot convert ${name} to a one-off container: ${cause}`,
    );
  }

  const { project } = service.context;
  const report = new Report(project);
  const [container] = await convertServices([name], { ...service.context, oneOff, report });
  const sections = finishOneOff(project.name, name, oneOff, report);
  report.check();
  return `${container!.converted.content}\n${sections}`;
}

/** Returns the services whose completion another service waits for. */
function awaitedJobs({ services }: Project): ReadonlySet<string> {
  return new Set(
    Object.values(services)
      .flatMap(({ depends_on = {} }) => Object.entries(depends_on))
      .filter(([, { condition }]) => condition === "service_completed_successfully")
      .map(([name]) => name),
  );
}
