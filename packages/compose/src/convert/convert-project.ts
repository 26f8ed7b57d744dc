import { dependencyOrder } from "../dependency-order.js";
import type { Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import { writeAutoUpdate } from "./auto-update.js";
import { writeAutoscale } from "./autoscale.js";
import { planBinds } from "./binds.js";
import { readCheckpoints } from "./checkpoints.js";
import { type ProjectContext, replicasOf, type ServiceContext } from "./context.js";
import { readDeployed } from "./deployed.js";
import { writeDockerApi } from "./docker-api.js";
import { warnOfDifferences } from "./docker-differences.js";
import { withBoundVolumes } from "./driver-options.js";
import { readExtension, writeStore } from "./extension.js";
import { writeHooks } from "./hooks.js";
import { planHostPaths } from "./host-paths.js";
import { writeImage } from "./image.js";
import { writeIngress } from "./ingress.js";
import { checkProjectKeys, checkServiceKeys } from "./key-support.js";
import { writeLabels } from "./labels.js";
import { keepLegacyUnits, writeFormat } from "./legacy.js";
import { updatePolicy, writeDependencies, writeHealth, writeRestart } from "./lifecycle.js";
import { writeLogging } from "./logging.js";
import { writeMounts } from "./mounts.js";
import { descriptionOf, unitStem } from "./names.js";
import { writeNetworks } from "./networks.js";
import { needsOwnMachine, writePlacement, writeResources } from "./placement.js";
import { PodWriter } from "./pods.js";
import { writeProcess, writeSecurity } from "./process.js";
import { Report } from "./report.js";
import { convertSchedule } from "./schedule.js";
import { writeSecrets } from "./secrets.js";
import { serviceMounts } from "./service-mounts.js";
import { writeFencing } from "./shares.js";
import type { Conversion, ConvertedService, ConvertOptions } from "./types.js";
import { UnitWriter } from "./unit-writer.js";
import { Uploads } from "./uploads.js";

const REPLICAS_MAX = 1_000;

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
  const whole = options.wholeProject && { wholeProject: withBoundVolumes(options.wholeProject) };
  return convert(withBoundVolumes(project), { ...options, ...whole });
}

async function convert(project: Project, options: ConvertOptions): Promise<Conversion> {
  const report = new Report(project);
  checkProjectKeys(project, report);
  const mounts = serviceMounts(project, report);
  const deployed = readDeployed(options.deployed);
  const inputs = {
    project,
    options,
    mounts,
    deployed,
    report,
    uploads: new Uploads(project, options, report),
  };
  const binds = await planBinds(inputs);
  const hostPaths = planHostPaths(mounts, binds);
  const shared = { ...inputs, binds, hostPaths };
  const { privateVariables = "unit" } = options;
  const hidesVariables = (service: string): boolean =>
    privateVariables === "secret" ||
    (privateVariables === "unsupported" && deployed.get(service)?.hidesVariables === true);
  const current = await convertServices({ ...shared, legacy: false, hidesVariables });
  const checkpoints = readCheckpoints(options.wholeProject ?? project, binds, report);
  report.check();
  const services = await keepLegacyUnits(current, shared, ({ legacy }) => {
    const silent = new Report(project);
    const uploads = new Uploads(project, options, silent);
    const earlier = { report: silent, uploads, legacy, hidesVariables: () => false };
    return convertServices({ ...shared, ...earlier });
  });
  return {
    project: project.name,
    services,
    binds: [...binds.plans.values()],
    hostPaths: [...new Set(hostPaths.values())],
    checkpoints,
    notices: report.notices,
    keyOf: (service, line) => report.originOf(service, line),
  };
}

async function convertServices(shared: ProjectContext): Promise<ConvertedService[]> {
  const { project, options, report, legacy } = shared;
  const pods = PodWriter.plan(project, report);
  const awaited = awaitedJobs(project);
  const drafts = new Map<ServiceContext, Draft>();
  for (const name of dependencyOrder(project)) {
    const service = project.services[name]!;
    const pod = pods.get(name);
    const unit = new UnitWriter(report, name, pod && ((...line) => pod.take(name, ...line)));
    if (options.deployed !== undefined && !legacy) writeFormat(unit);
    const extension = readExtension(service, unit);
    const mode = modeOf(service, awaited.has(name) || extension.job === true);
    const needs = {
      files: [],
      uploads: [],
      externals: [],
      volumes: new Set<string>(),
      backups: [],
    };
    const replicas = pod?.replicas ?? replicasOf(service);
    const own = { name, service, extension, mode, replicas, pod, unit, needs };
    const context = { ...shared, ...own };
    drafts.set(context, await convertService(context));
  }
  const contexts = [...drafts.keys()];
  const services = [...drafts].map(([context, draft]) => {
    writeFencing(context, contexts);
    return { ...draft, content: context.unit.finish(draft.unit) };
  });
  const finished = new Map(
    [...new Set(pods.values())].map((one) => [
      one,
      one.finish(Math.min(one.replicas, REPLICAS_MAX)),
    ]),
  );
  return services.map((one) => {
    const writer = pods.get(one.service);
    return writer === undefined ? one : { ...one, pod: finished.get(writer)! };
  });
}

/** A service whose file still lacks the lines that depend on the other services of its pod. */
type Draft = Omit<ConvertedService, "content">;

async function convertService(context: ServiceContext): Promise<Draft> {
  const { project, name, mode, replicas, unit, needs } = context;
  const stem = unitStem(project, name);
  checkServiceKeys(context);
  if (replicas > REPLICAS_MAX) {
    unit.refuse(["deploy", "replicas"], `the limit is ${REPLICAS_MAX} replicas`);
  }
  unit.plain("Unit.Description", descriptionOf(project, name), []);
  const image = await writeImage(context);
  writeLogging(context);
  writeProcess(context);
  writeLabels(context);
  writeNetworks(context);
  await writeMounts(context);
  await writeSecrets(context);
  writeSecurity(context);
  warnOfDifferences(context);
  writeHealth(context);
  writeHooks(context);
  writeRestart(context);
  writeResources(context);
  writePlacement(context);
  const dependencies = writeDependencies(context);
  await writeIngress(context);
  writeStore(context);
  writeDockerApi(context);
  const autoscale = writeAutoscale(context);
  const { min = 0, max = REPLICAS_MAX } = autoscale ?? {};
  const count = replicas === 0 ? 0 : Math.min(Math.max(replicas, min), max, REPLICAS_MAX);
  unit.plain("X-Compose.Project", project.name, []);
  unit.plain("X-Compose.Service", name, []);
  writeAutoUpdate(context);
  const timer = convertSchedule(context, `${stem}1.service`);
  const numbers = Array.from({ length: count }, (_, i) => i + 1);
  return {
    service: name,
    file: `${stem}.container`,
    unit: `${stem}.service`,
    instances: (mode === "global" ? [""] : numbers).map((number) => `${stem}${number}.service`),
    ...(autoscale && { autoscale }),
    ...(timer && { timer }),
    mode,
    image,
    dependencies,
    update: updatePolicy(context),
    onePerMachine: needsOwnMachine(context),
    files: needs.files,
    ...(needs.uploads.length > 0 && { uploads: needs.uploads }),
    externals: needs.externals,
    volumes: [...needs.volumes],
    ...(needs.backups.length > 0 && { backups: needs.backups }),
  };
}

function modeOf({ deploy }: Service, isJob: boolean): ConvertedService["mode"] {
  if (deploy?.mode === "global") return "global";
  return isJob || deploy?.mode === "replicated-job" ? "job" : "replicated";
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
