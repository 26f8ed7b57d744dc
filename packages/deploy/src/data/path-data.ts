import { harmless } from "@flotilla/client/internal";
import type { DeployContext } from "../context.js";
import type { StoredFiles } from "../project/stored-files.js";
import { checkCheckoutWrites } from "./checkouts.js";
import { chooseTreatments } from "./choose-treatments.js";
import type { ClusterPaths, PathSource, Treated } from "./cluster-conversion.js";
import { createVolumes } from "./create-volumes.js";
import { type DataUser, isInEffect } from "./groups.js";
import { checkLinkedPaths } from "./linked-paths.js";
import { checkOwnPaths } from "./own-paths.js";
import { mountOptionsOf, type PathQuery, readPathState } from "./path-state.js";
import { planBinds } from "./plan-binds.js";
import type { PlannedBind } from "./planned-bind.js";
import { checkUploadWrites } from "./upload-writes.js";

/** Reads the cluster, and gives the local paths of an application that is no Compose project their treatments. */
export async function openPathData<Result extends Treated>(
  context: DeployContext,
  source: PathSource<Result>,
  query: PathQuery,
  stored: StoredFiles,
): Promise<PathData<Result>> {
  const state = await readPathState(context, query);
  const cluster = await chooseTreatments(context.api, source, state, mountOptionsOf(state, stored));
  return new PathData(context, stored, cluster);
}

/**
 * The local paths of any application, with their treatments. `binds` plans what they need in the cluster, and
 * `createVolumes` carries that out. No other method changes anything.
 */
export class PathData<Result extends Treated> {
  readonly conversion: Result;
  protected readonly context: DeployContext;
  readonly #stored: StoredFiles;
  readonly #cluster: ClusterPaths<Result>;
  /** The keys of the reported warnings. Some checks run both before and after a deployment. */
  readonly #warned = new Set<string>();

  constructor(context: DeployContext, stored: StoredFiles, cluster: ClusterPaths<Result>) {
    this.conversion = cluster.conversion;
    this.context = context;
    this.#stored = stored;
    this.#cluster = cluster;
  }

  /** Plans the local paths of these services. Throws or warns if they would get other data than they had. */
  async binds(services: readonly DataUser[]): Promise<PlannedBind[]> {
    const { facts, local } = this.#cluster;
    const { terms } = this.#cluster.source;
    const binds = await planBinds(this.#cluster, services);

    const volumesHere = facts.volumes.filter(
      (copy) => isInEffect(copy) && copy.machine === local?.id,
    );
    await checkCheckoutWrites(binds, volumesHere, terms);
    await checkLinkedPaths(facts.project, binds, volumesHere, terms);

    await checkOwnPaths(this.context, facts.project, local?.id, binds);

    const hiddenWrites = await checkUploadWrites(
      this.context.api,
      facts.machines,
      services,
      binds,
      terms,
    );
    for (const warning of hiddenWrites) this.warnOnce(warning);
    return binds;
  }

  /** Returns the paths that are in place on the machine that runs this command. */
  inPlaceHere(binds: readonly PlannedBind[]): PlannedBind[] {
    const { local } = this.#cluster;
    if (local === undefined) return [];
    return binds.filter(
      ({ inPlace, machine, mountedOn = machine }) => inPlace && mountedOn === local.name,
    );
  }

  /** Warns about local configuration that containers do not get, because they use another machine's in place. */
  warnOfUnsentPaths(binds: readonly PlannedBind[]): void {
    const { terms } = this.#cluster.source;
    const here = this.inPlaceHere(binds);
    for (const bind of binds) {
      const { inPlace, isFile, isWritable, hasContent, shown, machine, mountedOn = machine } = bind;
      const mayBeConfiguration = hasContent && (isFile || !isWritable);
      if (!inPlace || !mayBeConfiguration || here.includes(bind)) continue;
      const fix = `to send it, set ${terms.setting(shown, "upload")}`;
      this.warnOnce(`${shown} is used in place on ${mountedOn}, so only edits there apply; ${fix}`);
    }
  }

  /** Asks the cluster for the machine of each new volume. A deployment's plan has that answer already. */
  async homesOf(binds: readonly PlannedBind[]): Promise<Record<string, string>> {
    const { groups, facts, source } = this.#cluster;
    const newVolumes = binds.filter(({ isNew }) => isNew).map(({ volume }) => volume);
    const users = groups
      .filter(({ volumes }) => volumes.some((volume) => newVolumes.includes(volume)))
      .flatMap((group) => group.services);
    if (users.length === 0) return {};

    const services = source
      .placementUnitsOf(users)
      .map(({ unit, content, instances }) => ({ unit, content, instances }));
    return this.context.api.deployments.homes(facts.project, { services });
  }

  /** Creates or changes the volumes of local paths. `homes` has the machine for each new one. */
  async createVolumes(
    binds: readonly PlannedBind[],
    homes: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    // The name of a shared upload's volume has a fingerprint, which the next `up` must be able to repeat.
    if (binds.some(({ isNew, isShared }) => isNew && isShared)) await this.#stored.storeKey();
    await createVolumes(this.context, binds, this.#cluster, homes);
  }

  protected warnOnce(text: string, key: string = text): void {
    if (this.#warned.has(key)) return;
    this.#warned.add(key);
    this.context.warn({ code: "data", message: harmless(text) });
  }
}
