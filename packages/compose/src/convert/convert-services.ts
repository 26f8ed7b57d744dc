import { describeService } from "@flotilla/internal/compose";
import type { Service } from "../model/service.js";
import { writeAutoUpdate } from "./auto-update.js";
import { writeAutoscale } from "./autoscale.js";
import { type ProjectContext, replicasOf, type ServiceContext, useAddition } from "./context.js";
import type { Addition } from "./dialects.js";
import { writeDockerApi } from "./docker-api.js";
import { warnOfDifferences } from "./docker-differences.js";
import { readExtension, writeStore } from "./extension.js";
import { writeHooks } from "./hooks.js";
import { writeImage } from "./image.js";
import { writeIngress } from "./ingress.js";
import { checkPreStart, writeRunRestriction } from "./jobs.js";
import { checkServiceKeys } from "./key-support.js";
import { writeLabels } from "./labels.js";
import { updatePolicy, writeDependencies, writeHealth, writeRestart } from "./lifecycle.js";
import { writeLogging } from "./logging.js";
import { writeMounts } from "./mounts.js";
import { unitStem } from "./names.js";
import { writeNetworks } from "./networks.js";
import { writeOneOffKeys } from "./one-off.js";
import { needsOwnMachine, writePlacement, writeResources } from "./placement.js";
import { PodWriter } from "./pods.js";
import { writeProcess, writeSecurity } from "./process.js";
import { convertSchedule } from "./schedule.js";
import { writeSecrets } from "./secrets.js";
import { writeFencing } from "./shares.js";
import type { ConvertedPod, ConvertedService } from "./types.js";
import { UnitWriter } from "./unit-writer.js";

const REPLICAS_MAX = 1_000;

/** The result of converting one service in one dialect. */
export interface WrittenService {
  readonly name: string;
  readonly converted: Omit<ConvertedService, "facts">;
  /** The additions that its definition calls for, whether or not the dialect has them. */
  readonly additions: ReadonlySet<Addition>;
  /** The inputs that it was converted with. */
  readonly context: ProjectContext;
}

/** A service whose file still lacks the lines that depend on the other services of its pod. */
type Draft = Omit<ConvertedService, "content" | "facts">;

/** Writes the unit files of services. `names` must have all services of a pod, or none of them. */
export async function convertServices(
  names: readonly string[],
  shared: ProjectContext,
): Promise<WrittenService[]> {
  const podWriters = PodWriter.plan(names, shared);
  const contexts: ServiceContext[] = [];
  const drafts: Draft[] = [];
  for (const name of names) {
    const context = openService(name, podWriters.get(name), shared);
    contexts.push(context);
    drafts.push(await writeService(context));
  }

  const services = contexts.map((context, index) => {
    const draft = drafts[index]!;
    writeFencing(context, contexts);
    return { ...draft, content: context.unit.finish(draft.unit) };
  });

  const pods = new Map<PodWriter, ConvertedPod>();
  for (const writer of new Set(podWriters.values())) {
    pods.set(writer, writer.finish(Math.min(writer.replicas, REPLICAS_MAX)));
  }

  return contexts.map(({ name, pod: writer, needs }, index) => {
    const service = services[index]!;
    const pod = writer && pods.get(writer);
    const converted = pod ? { ...service, pod } : service;
    return { name, converted, additions: needs.additions, context: shared };
  });
}

/** Returns the context in which a service is converted, with an empty unit file. */
function openService(
  name: string,
  pod: PodWriter | undefined,
  shared: ProjectContext,
): ServiceContext {
  const service = shared.project.services[name]!;
  const unit = new UnitWriter(shared.report, name, pod && ((...line) => pod.take(name, ...line)));
  const extension = readExtension(service, unit);
  const isJob = shared.awaitedJobs.has(name) || extension.job === true || !!service.triggers;
  return {
    ...shared,
    name,
    service,
    extension,
    legacy: shared.dialect.format === 1,
    mode: modeOf(service, isJob),
    replicas: pod?.replicas ?? replicasOf(service),
    pod,
    unit,
    needs: {
      files: [],
      uploads: [],
      externals: [],
      volumes: new Set(),
      backups: [],
      additions: new Set(),
    },
  };
}

/** Converts each key of a service. The order of the calls is that of the lines in deployed files. */
async function writeService(context: ServiceContext): Promise<Draft> {
  const { project, name, mode, replicas, oneOff, unit, needs } = context;
  const stem = unitStem(project, name);
  checkServiceKeys(context);
  if (replicas > REPLICAS_MAX) {
    unit.refuse(["deploy", "replicas"], `the limit is ${REPLICAS_MAX} replicas`);
  }

  writeFormat(context);
  if (oneOff === undefined) writeDescription(context);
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
  checkPreStart(context);
  writeRunRestriction(context);
  writeRestart(context);
  writeResources(context);
  writePlacement(context);
  const dependencies = writeDependencies(context);
  await writeIngress(context);
  writeStore(context);
  writeDockerApi(context);
  const autoscale = writeAutoscale(context);
  if (oneOff === undefined) writeMembership(context);
  else writeOneOffKeys(unit, oneOff);
  writeAutoUpdate(context);
  const timer = convertSchedule(context, `${stem}1.service`);

  const { min = 0, max = REPLICAS_MAX } = autoscale ?? {};
  const count = replicas === 0 ? 0 : Math.min(Math.max(replicas, min), max, REPLICAS_MAX);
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

/** Writes Format=, which only a unit for a cluster needs. */
function writeFormat({ options, oneOff, dialect, unit }: ServiceContext): void {
  const isForCluster = options.deployed !== undefined || oneOff !== undefined;
  if (isForCluster && dialect.format > 1) unit.raw("X-Compose.Format", dialect.format);
}

function writeDescription(context: ServiceContext): void {
  const { project, name, service, unit } = context;
  const isNamed = !!service.container_name && useAddition(context, "container-name");
  const containerName = isNamed ? service.container_name : undefined;
  unit.plain("Unit.Description", describeService(project.name, name, containerName), []);
}

/** Writes the keys that make a unit a part of its service. */
function writeMembership({ project, name, service, unit }: ServiceContext): void {
  unit.plain("X-Compose.Project", project.name, []);
  unit.plain("X-Compose.Service", name, []);
  if (service.hook) unit.plain("X-Compose.PreStartOf", service.hook.service, []);
}
