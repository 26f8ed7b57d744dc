import { dependencyOrder } from "../dependency-order.js";
import type { Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import { writeAutoscale } from "./autoscale.js";
import { planBinds } from "./binds.js";
import { replicasOf, type ServiceContext } from "./context.js";
import { readExtension, writeIngress } from "./extension.js";
import { writeImage } from "./image.js";
import { checkProjectKeys, checkServiceKeys } from "./key-support.js";
import { updatePolicy, writeDependencies, writeHealth, writeRestart } from "./lifecycle.js";
import { writeMounts } from "./mounts.js";
import { unitStem } from "./names.js";
import { writeNetworks } from "./networks.js";
import { needsOwnMachine, writePlacement, writeResources } from "./placement.js";
import { PodWriter } from "./pods.js";
import { writeProcess, writeSecurity } from "./process.js";
import { Report } from "./report.js";
import { writeSecrets } from "./secrets.js";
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
  const report = new Report(project);
  checkProjectKeys(project, report);
  const binds = await planBinds(project, options, report);
  const uploads = new Uploads(project, options, report);
  const pods = PodWriter.plan(project, report);
  const services: ConvertedService[] = [];
  for (const name of dependencyOrder(project)) {
    const service = project.services[name]!;
    const pod = pods.get(name);
    const unit = new UnitWriter(report, name, pod && ((...line) => pod.take(name, ...line)));
    const extension = readExtension(service, unit);
    const mode = modeOf(project, name, service, extension.job);
    const needs = { files: [], externals: [], volumes: new Set<string>() };
    const replicas = pod?.replicas ?? replicasOf(service);
    const own = { name, service, extension, mode, replicas, pod, unit, needs };
    services.push(await convertService({ project, binds, uploads, report, ...own }));
  }
  for (const writer of new Set(pods.values())) {
    const pod = writer.finish(Math.min(writer.replicas, REPLICAS_MAX));
    for (const [index, one] of services.entries()) {
      if (pods.get(one.service) === writer) services[index] = { ...one, pod };
    }
  }
  report.check();
  return { project: project.name, services, binds: [...binds.values()], notices: report.notices };
}

async function convertService(context: ServiceContext): Promise<ConvertedService> {
  const { project, name, mode, replicas, unit, needs } = context;
  const stem = unitStem(project, name);
  checkServiceKeys(context);
  if (replicas > REPLICAS_MAX) {
    unit.refuse(["deploy", "replicas"], `the limit is ${REPLICAS_MAX} replicas`);
  }
  unit.plain("Unit.Description", `Compose service ${name} of project ${project.name}`, []);
  const image = await writeImage(context);
  writeProcess(context);
  writeNetworks(context);
  await writeMounts(context);
  await writeSecrets(context);
  writeSecurity(context);
  writeHealth(context);
  writeRestart(context);
  writeResources(context);
  writePlacement(context);
  const dependencies = writeDependencies(context);
  writeIngress(context);
  const autoscale = writeAutoscale(context);
  const { min = 0, max = REPLICAS_MAX } = autoscale ?? {};
  const count = replicas === 0 ? 0 : Math.min(Math.max(replicas, min), max, REPLICAS_MAX);
  unit.plain("X-Compose.Project", project.name, []);
  unit.plain("X-Compose.Service", name, []);
  const numbers = Array.from({ length: count }, (_, i) => i + 1);
  return {
    service: name,
    file: `${stem}.container`,
    unit: `${stem}.service`,
    content: unit.finish(`${stem}.service`),
    instances: (mode === "global" ? [""] : numbers).map((number) => `${stem}${number}.service`),
    ...(autoscale && { autoscale }),
    mode,
    image,
    dependencies,
    update: updatePolicy(context),
    onePerMachine: needsOwnMachine(context),
    files: needs.files,
    externals: needs.externals,
    volumes: [...needs.volumes],
  };
}

function modeOf(
  { services }: Project,
  name: string,
  { deploy }: Service,
  isJob: boolean | undefined,
): ConvertedService["mode"] {
  if (deploy?.mode === "global") return "global";
  const isAwaited = Object.values(services).some(
    ({ depends_on }) => depends_on?.[name]?.condition === "service_completed_successfully",
  );
  return isAwaited || isJob || deploy?.mode === "replicated-job" ? "job" : "replicated";
}
