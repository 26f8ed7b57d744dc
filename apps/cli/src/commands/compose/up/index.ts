import type { ImageInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { ConvertedService } from "@flotilla/compose/convert";
import { CliError } from "../../../errors.js";
import { numberOption } from "../../../number-option.js";
import { hostNames } from "../../../output/machine-names.js";
import { spanOption } from "../../../span-option.js";
import { autoscalersOf } from "../../autoscale/lookup.js";
import { createStopped } from "../create.js";
import { ProjectData } from "../data/index.js";
import { deployedServices, isInOthersPod } from "../deployed.js";
import { removeServices } from "../down.js";
import { type Invocation, loadWithSelection } from "../invocation.js";
import { printNotices } from "../notices.js";
import { checkOwners } from "../ownership.js";
import { removeUnusedFiles, StoredFiles } from "../stored-files.js";
import { applyPlans, submitNew } from "./apply.js";
import { withLiveCount } from "./autoscaled.js";
import { ClusterPoller, readSnapshot, type Snapshot } from "./cluster-poller.js";
import { checkConfinement } from "./confinement.js";
import { containerChanges } from "./container-changes.js";
import { digestOf, fetchImages, type ImageOptions, planImages } from "./images.js";
import { explainInterruption } from "./interruption.js";
import { planServices } from "./plan-services.js";
import { containersText, type ProjectPlan, planText } from "./plan-text.js";
import { deploymentsOf, regroupedUnits, withPodMates } from "./pods.js";
import { checkCluster } from "./preflight.js";
import { withRecreateMark } from "./recreate.js";
import { recordedDeployment } from "./revision.js";
import { printSummary } from "./summary.js";

/** Options of `flotilla compose up`. */
export interface UpOptions extends ImageOptions {
  readonly dryRun?: boolean;
  readonly deps: boolean;
  /** If false, new and changed containers are left stopped. */
  readonly start?: boolean;
  /** The services that must become healthy or complete. Others need only start. Default: all. */
  readonly awaited?: ReadonlySet<string>;
  readonly forceRecreate?: boolean;
  readonly removeOrphans?: boolean;
  readonly scale?: readonly string[];
  readonly waitTimeout?: string;
}

/** `flotilla compose up`. Nothing changes before the plan is printed. */
export async function up(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const { waitTimeout } = options;
  const timeoutMs = waitTimeout === undefined ? 0 : spanOption("--wait-timeout", waitTimeout);
  const loaded = await loadWithSelection(invocation, names);
  const project = scaled(loaded.project, options.scale ?? []);
  const [stored, machines, images, snapshot, autoscalers] = await Promise.all([
    StoredFiles.open(api, project.name),
    api.machines(),
    api.images.list(),
    readSnapshot(api),
    autoscalersOf(api),
  ]);
  const isNamed = (service: string): boolean => names.length === 0 || names.includes(service);
  const isForced = (service: string): boolean => options.forceRecreate === true && isNamed(service);
  const data = await ProjectData.open(invocation, project, {
    ...snapshot,
    stored,
    machines,
    recreates: isForced,
  });
  const { conversion } = data;
  const selected = withPodMates(conversion.services, (service) =>
    options.deps ? loaded.selected.has(service) : isNamed(service),
  );
  const servicesAt = ({ units }: Snapshot): ConvertedService[] =>
    selected.map((service) => {
      const isScaled = options.scale?.some((one) => one.startsWith(`${service.service}=`));
      const asked = isScaled ? project.services[service.service]?.scale : undefined;
      return withLiveCount(service, { units, autoscalers, asked });
    });
  let services = servicesAt(snapshot);
  const isLimited = await checkConfinement(api, project, conversion, deploymentsOf(services));
  const binds = await data.binds(services);
  const relinked = data.usersOfRelinked(binds);
  const recreates = (service: string): boolean => isForced(service) || relinked.has(service);
  const regrouped = regroupedUnits(snapshot.units, project.name, services);
  const withoutRegrouped = (now: Snapshot): Snapshot => ({
    ...now,
    units: now.units.filter(({ name }) => !regrouped.some((one) => one.name === name)),
  });
  const planAll = async (
    now: Snapshot,
    known: readonly ImageInfo[],
  ): Promise<Pick<ProjectPlan, "services" | "containers">> => {
    const deployments = deploymentsOf(services);
    const plans = await planServices(api, project.name, deployments, {
      snapshot: withoutRegrouped(now),
      images: known,
      recreates,
    });
    const removed = [
      ...regrouped,
      ...(options.removeOrphans ? orphans.flatMap(({ units }) => units) : []),
    ];
    const containers = containerChanges(deployments, plans, {
      services: [...deployedServices(now.units, project.name).values()],
      removed: new Set(removed.map(({ name }) => name)),
    });
    return { services: plans, containers };
  };

  printNotices(context, conversion.notices);
  const files = services.flatMap((service) => service.files);
  const missing = files.filter(({ kind, name }) => !stored.has(kind, name));
  const defined = [...Object.keys(project.services), ...project.disabledServices];
  const orphans = [...deployedServices(snapshot.units, project.name).values()].filter(
    // The update of a pod removes the containers that its file no longer has.
    (one) => !defined.includes(one.service) && !isInOthersPod(one),
  );
  let plan: ProjectPlan = {
    project: project.name,
    images: planImages(services, images, options),
    uploads: [...new Set(missing.map(({ origin }) => origin))],
    binds,
    ...(await planAll(snapshot, images)),
    orphans: orphans.map(({ service }) => ({ service, remove: options.removeOrphans === true })),
  };
  checkCluster(project, deploymentsOf(services), plan.services, {
    machines,
    units: snapshot.units,
    has: ({ kind, name }) => (kind === "volume" ? data.hasVolume(name) : stored.has(kind, name)),
  });
  await checkOwners(context, project, services);
  data.check(plan.services.flatMap(({ service, action }) => (action === "none" ? [] : service)));
  await data.warnOfAnonymousVolumes(services, (image) => digestOf(image, images) !== undefined);
  data.warnOfSplitPaths(services);
  if (orphans.length > 0 && !options.removeOrphans) {
    const list = orphans.map(({ service }) => service).join(", ");
    context.warn(`warning: not in the Compose file: ${list}; --remove-orphans removes them`);
  }
  await output.say(planText(plan, deploymentsOf(services), data.hostPathRows(services)));
  if (options.dryRun)
    return output.show(plan, () => `${containersText(plan)}Dry run: nothing was changed.\n`);

  let initial = snapshot;
  if (plan.images.length > 0) {
    await fetchImages(invocation, plan.images, services, options);
    await data.warnOfAnonymousVolumes(services, () => true);
    initial = await readSnapshot(api);
    services = servicesAt(initial);
    plan = { ...plan, ...(await planAll(initial, await api.images.list())) };
  }
  await using _revision = await recordedDeployment(context, project, services, plan);
  using poller = new ClusterPoller(api);
  await stored.store(missing);
  if (options.removeOrphans) await removeServices(context, orphans, poller);
  await removeServices(context, [...deployedServices(regrouped, project.name).values()], poller);
  const deployments = deploymentsOf(services).map((one) =>
    (one.members ?? [one]).some(({ service }) => recreates(service))
      ? { ...one, content: withRecreateMark(one.content) }
      : one,
  );
  await submitNew(api, deployments, plan.services);
  await data.createVolumes(plan.binds);
  if (options.start === false) {
    await createStopped(context, deployments, plan.services, poller);
    return output.show(plan, () => "");
  }
  using _interruption = explainInterruption(context);
  await applyPlans(deployments, plan.services, {
    ...{ context, poller, initial, machineName: hostNames(context) },
    timeoutMs: timeoutMs || undefined,
    awaited: options.awaited,
  });
  if (conversion.hostPaths.length > 0) data.warnOfSplitPaths(services, await readSnapshot(api));
  const isChanged = plan.services.some(({ action }) => action !== "none");
  const isCleaned = options.removeOrphans === true && orphans.length > 0;
  if (isChanged || isCleaned) await removeUnusedFiles(api, project.name);
  await printSummary(context, plan, services, poller, isLimited);
}

/** Applies `--scale`. */
function scaled(project: Project, assignments: readonly string[]): Project {
  const services = { ...project.services };
  for (const assignment of assignments) {
    const [name = "", count = ""] = assignment.split("=");
    const service = Object.hasOwn(services, name) ? services[name] : undefined;
    if (service === undefined || service.deploy?.mode === "global") {
      throw new CliError(`--scale: ${name} is not a replicated service`, { exitCode: 2 });
    }
    services[name] = { ...service, scale: numberOption("--scale", count) };
  }
  return { ...project, services };
}
