import type { PathMount } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { type Conversion, type ConvertedService, hostPathsOf } from "@flotilla/compose/convert";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";
import { deploymentsOf } from "../project/pods.js";
import type { StoredFiles } from "../project/stored-files.js";
import { problemOf, splitPathWarning } from "./check.js";
import { checkCheckoutWrites } from "./checkouts.js";
import type { ClusterConversion } from "./cluster-conversion.js";
import { type ClusterState, convertForCluster } from "./convert.js";
import { createVolumes } from "./create-volumes.js";
import { refuseDockerWriters } from "./docker-writers.js";
import { fetchEligibility } from "./eligibility.js";
import { failoverWarnings } from "./failover-warnings.js";
import { type DataFacts, isInEffect } from "./groups.js";
import { hostPathRows } from "./host-path-rows.js";
import { checkLinkedPaths } from "./linked-paths.js";
import { outdatedMounts } from "./outdated-mounts.js";
import { checkOwnPaths } from "./own-paths.js";
import { planBinds } from "./plan-binds.js";
import type { PlannedBind } from "./planned-bind.js";
import { checkUploadWrites } from "./upload-writes.js";

/**
 * A project that is converted for one cluster, with the places of its data. A command uses it in this order:
 *
 * 1. `open` converts the project, which gives each local path its treatment.
 * 2. `binds` plans what the paths of the selected services need.
 * 3. `check` and the `warnOf…` methods report data that would keep a service from running, or be left behind.
 * 4. `createVolumes` carries out the plan. No other method changes anything.
 */
export class ProjectData {
  readonly conversion: Conversion;
  /** The project with all profiles, if some are inactive and their services can be loaded. */
  readonly wholeProject: Project | undefined;
  readonly #context: DeployContext;
  readonly #stored: StoredFiles;
  readonly #cluster: ClusterConversion;
  /** The keys of the reported warnings. Some checks run both before and after a deployment. */
  readonly #warned = new Set<string>();

  private constructor(context: DeployContext, stored: StoredFiles, cluster: ClusterConversion) {
    this.conversion = cluster.conversion;
    this.wholeProject = cluster.wholeProject;
    this.#context = context;
    this.#stored = stored;
    this.#cluster = cluster;
  }

  /** Reads the cluster's volumes and the project's stored treatments, and converts the project. */
  static async open(
    context: DeployContext,
    project: Project,
    state: ClusterState,
  ): Promise<ProjectData> {
    const cluster = await convertForCluster(context, project, state);
    return new ProjectData(context, await state.stored, cluster);
  }

  /** Tells whether a volume exists, even if no machine has created its directory yet. */
  hasVolume(name: string): boolean {
    const { volumes } = this.#cluster.facts;
    return volumes.some((volume) => volume.name === name && volume.state !== "deleting");
  }

  /** Plans the local paths of these services. Throws or warns if they would get other data than they had. */
  async binds(services: readonly ConvertedService[]): Promise<PlannedBind[]> {
    const { facts, local } = this.#cluster;
    const binds = await planBinds(this.#cluster, services);

    const volumesHere = facts.volumes.filter(
      (copy) => isInEffect(copy) && copy.machine === local?.id,
    );
    await checkCheckoutWrites(binds, volumesHere);
    const otherDirectory = await checkLinkedPaths(facts.project, binds, volumesHere);
    if (otherDirectory !== undefined) this.#warnOnce(otherDirectory);

    await checkOwnPaths(this.#context, facts.project, local?.id, binds);

    const hiddenWrites = await checkUploadWrites(
      this.#context.api,
      facts.machines,
      services,
      binds,
    );
    for (const warning of hiddenWrites) this.#warnOnce(warning);
    return binds;
  }

  /** Returns the treatments to submit with these services, or undefined while a machine of 0.5.0 is up. */
  treatments(services: readonly ConvertedService[]): PathMount[] | undefined {
    const { machines } = this.#cluster.facts;
    if (!machines.every(({ capabilities }) => capabilities?.includes("path-treatments")))
      return undefined;

    const names = new Set(services.map(({ service }) => service));
    return this.conversion.binds.flatMap(({ source, shown, treatment, mounts }) => {
      const selected = mounts.filter(({ service }) => names.has(service));
      return selected.map((mount) => ({ ...mount, source, shown, treatment }));
    });
  }

  /** Returns, by service, the paths in place that have changed under its running containers. */
  outdatedMounts(binds: readonly PlannedBind[]): ReadonlyMap<string, readonly string[]> {
    return outdatedMounts(this.#cluster, binds);
  }

  /** Returns the paths that are in place on the machine that runs this command. */
  inPlaceHere(binds: readonly PlannedBind[]): PlannedBind[] {
    const { local } = this.#cluster;
    if (local === undefined) return [];
    return binds.filter(
      ({ inPlace, machine, mountedOn = machine }) => inPlace && mountedOn === local.name,
    );
  }

  /** Returns the plan's rows for the absolute paths of machines that these services mount. */
  hostPathRows(services: readonly ConvertedService[]): string[][] {
    const localPaths = new Set(this.conversion.binds.map(({ source }) => source));
    const paths = hostPathsOf(this.conversion.services).filter(({ path }) => !localPaths.has(path));
    return hostPathRows(paths, services, this.#cluster.facts);
  }

  /** Throws if one of these services would find no machine that has all of its data. */
  async check(services: readonly string[]): Promise<void> {
    const { facts } = this.#cluster;
    const groups = this.#cluster.groups
      .filter(({ volumes }) => volumes.length > 0)
      .filter((group) => group.services.some(({ service }) => services.includes(service)));
    const members = groups.flatMap((group) => group.services);
    const isEligible = await fetchEligibility(this.#context.api, members, facts);

    const problems = groups.flatMap((group) => problemOf(group, facts, isEligible) ?? []);
    if (problems.length === 0) return;
    const details = problems.flatMap(({ message, hint }) => [message, `  hint: ${hint}`]);
    throw new DeployError("cannot-run", `cannot run project ${facts.project} on this cluster`, {
      details,
    });
  }

  /** Throws if these services would write to a path that the same project writes to under Docker. */
  refuseDockerWriters(services: readonly string[], binds: readonly PlannedBind[]): Promise<void> {
    const { facts, local } = this.#cluster;
    const isWritten = (path: Pick<PlannedBind, "isWritable" | "services">): boolean =>
      path.isWritable && path.services.some((service) => services.includes(service));
    const hostPaths = this.conversion.hostPaths.filter(isWritten).map(({ path }) => path);
    const written = binds.filter(isWritten);

    return refuseDockerWriters(this.#context.api, facts.project, facts.machines, ({ id, name }) => {
      const inPlace = written.flatMap(({ machine, linkedPath = [] }) =>
        machine === name ? linkedPath : [],
      );
      // A new volume would get a torn copy of a local path.
      const copied = written.flatMap(({ isNew, source }) =>
        isNew && id === local?.id ? source : [],
      );
      return [...hostPaths, ...inPlace, ...copied];
    });
  }

  /** Warns about local configuration that containers do not get, because they use another machine's in place. */
  warnOfUnsentPaths(binds: readonly PlannedBind[]): void {
    const here = this.inPlaceHere(binds);
    for (const bind of binds) {
      const { inPlace, isFile, isWritable, hasContent, shown, machine, mountedOn = machine } = bind;
      const mayBeConfiguration = hasContent && (isFile || !isWritable);
      if (!inPlace || !mayBeConfiguration || here.includes(bind)) continue;
      const fix = `to send it, set x-flotilla.binds: { ${shown}: upload }`;
      this.#warnOnce(
        `${shown} is used in place on ${mountedOn}, so only edits there apply; ${fix}`,
      );
    }
  }

  /**
   * Warns about a writable path of the machines that these services mount on different ones. After a
   * deployment, `snapshot` shows where they have been placed.
   */
  async warnOfSplitPaths(
    services: readonly ConvertedService[],
    snapshot?: Pick<DataFacts, "units" | "states">,
  ): Promise<void> {
    const mounted = this.conversion.hostPaths.filter(
      (hostPath) =>
        hostPath.isWritable && services.some(({ service }) => hostPath.services.includes(service)),
    );
    if (mounted.length === 0) return;

    const facts = { ...this.#cluster.facts, ...snapshot };
    const isEligible = await fetchEligibility(this.#context.api, this.conversion.services, facts);
    for (const hostPath of mounted) {
      const warning = splitPathWarning(hostPath, this.#cluster.groups, facts, isEligible);
      if (warning !== undefined) this.#warnOnce(warning, hostPath.path);
    }
  }

  /** Warns about data that a failover would leave behind. Call it again after images were fetched. */
  async warnOfAnonymousVolumes(
    services: readonly ConvertedService[],
    hasImage: (reference: string) => boolean,
  ): Promise<void> {
    const { groups } = this.#cluster;
    const warnings = await failoverWarnings(this.#context.api, groups, services, hasImage);
    for (const warning of warnings) this.#warnOnce(warning);
  }

  /** Asks the cluster for the machine of each new volume. A deployment's plan has that answer already. */
  async homesOf(binds: readonly PlannedBind[]): Promise<Record<string, string>> {
    const { groups, facts } = this.#cluster;
    const newVolumes = binds.filter(({ isNew }) => isNew).map(({ volume }) => volume);
    const users = groups
      .filter(({ volumes }) => volumes.some((volume) => newVolumes.includes(volume)))
      .flatMap((group) => group.services);
    if (users.length === 0) return {};

    const services = deploymentsOf(users).map(({ unit, content, instances }) => ({
      unit,
      content,
      instances,
    }));
    return this.#context.api.deployments.homes(facts.project, { services });
  }

  /** Creates or changes the volumes of local paths. `homes` has the machine for each new one. */
  async createVolumes(
    binds: readonly PlannedBind[],
    homes: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    // The name of a shared upload's volume has a fingerprint, which the next `up` must be able to repeat.
    if (binds.some(({ isNew, isShared }) => isNew && isShared)) await this.#stored.storeKey();
    await createVolumes(this.#context, binds, this.#cluster.groups, homes);
  }

  #warnOnce(text: string, key: string = text): void {
    if (this.#warned.has(key)) return;
    this.#warned.add(key);
    this.#context.warn({ code: "data", message: text });
  }
}
