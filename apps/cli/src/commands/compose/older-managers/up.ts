import type { ImageInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { CliError } from "../../../errors.js";
import { hostNames } from "../../../output/machine-names.js";
import { autoscalersOf } from "../../autoscale/lookup.js";
import { deployedServices } from "../deployed.js";
import type { Invocation } from "../invocation.js";
import { checkOwners } from "../ownership.js";
import { ClusterPoller, readSnapshot, type Snapshot } from "../up/cluster-poller.js";
import { checkConfinement } from "../up/confinement.js";
import { fetchImages } from "../up/images.js";
import { checkOptions, type UpOptions } from "../up/options.js";
import { deploymentsOf } from "../up/pods.js";
import type { ReadProject } from "../up/read-project.js";
import { type Changes, projectPlan, review } from "../up/review.js";
import { printSummary } from "../up/summary.js";
import { applyPlans, submitNew } from "./apply.js";
import { withLiveCount } from "./autoscaled.js";
import { containerChanges } from "./container-changes.js";
import { createStopped } from "./create.js";
import { removeServices } from "./down.js";
import { explainInterruption } from "./interruption.js";
import { planServices } from "./plan-services.js";
import { regroupedUnits, withRecreateMark } from "./recreate.js";
import { recordedDeployment } from "./revision.js";
import { removeUnusedFiles } from "./unused-files.js";

/** Plans and carries out `up` in this process. */
export async function up(
  invocation: Invocation,
  read: ReadProject,
  options: UpOptions,
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const { project, data, stored, snapshot, orphans, recreates } = read;
  const newer = options.recreate === false ? "--no-recreate" : options.timeout && "--timeout";
  if (newer) {
    throw new CliError(`${newer} needs a newer flotillad`, { hint: "update all managers first" });
  }
  const autoscalers = await autoscalersOf(api);
  const servicesAt = ({ units }: Snapshot): ConvertedService[] =>
    read.services.map((service) => {
      const isScaled = options.scale?.some((one) => one.startsWith(`${service.service}=`));
      const asked = isScaled ? project.services[service.service]?.scale : undefined;
      return withLiveCount(service, { units, autoscalers, asked });
    });
  let services = servicesAt(snapshot);
  const isLimited = await checkConfinement(api, project, data.conversion, deploymentsOf(services));
  const regrouped = regroupedUnits(snapshot.units, project.name, services);
  const removed = [
    ...regrouped,
    ...(options.removeOrphans ? orphans.flatMap(({ units }) => units) : []),
  ];
  const planAll = async (now: Snapshot, images: readonly ImageInfo[]): Promise<Changes> => {
    const deployments = deploymentsOf(services);
    const units = now.units.filter(({ name }) => !regrouped.some((one) => one.name === name));
    const known = { snapshot: { ...now, units }, images, recreates };
    const plans = await planServices(api, project.name, deployments, known);
    const containers = containerChanges(deployments, plans, {
      services: [...deployedServices(now.units, project.name).values()],
      removed: new Set(removed.map(({ name }) => name)),
    });
    return { services: plans, containers };
  };
  let plan = projectPlan(read, await planAll(snapshot, read.images), options);
  await checkOwners(context, project, services);
  await review(context, read, plan, options);
  if (options.dryRun) return;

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
  await stored.store(services.flatMap(({ files }) => files));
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
    context,
    poller,
    initial,
    machineName: hostNames(context),
    timeoutMs: checkOptions(options).deadlineMs,
    awaited: options.awaited,
  });
  if (data.conversion.hostPaths.length > 0)
    data.warnOfSplitPaths(services, await readSnapshot(api));
  const isChanged = plan.services.some(({ action }) => action !== "none");
  if (isChanged || removed.length > 0) await removeUnusedFiles(api, project.name);
  await printSummary(context, plan, services, { isLimited });
}
