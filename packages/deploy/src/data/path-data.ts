import type { Consequence } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { DeployContext } from "../context.js";
import type { StoredFiles } from "../project/stored-files.js";
import { checkCheckoutWrites } from "./checkouts.js";
import { chooseTreatments } from "./choose-treatments.js";
import type { ClusterPaths, PathSource, Treated } from "./cluster-conversion.js";
import { type CopiedPath, readCopiedPaths, recordCopiedPaths } from "./copied-paths.js";
import { createVolumes } from "./create-volumes.js";
import { type DataUser, isInEffect } from "./groups.js";
import { findLeftVolumes } from "./left-volumes.js";
import { checkLinkedPaths } from "./linked-paths.js";
import { checkOwnPaths } from "./own-paths.js";
import { mountOptionsOf, type PathQuery, readPathState } from "./path-state.js";
import { planBinds } from "./plan-binds.js";
import type { PlannedBind } from "./planned-bind.js";
import { findUnappliedEdits } from "./unapplied-edits.js";
import { checkUploadWrites } from "./upload-writes.js";

/** Reads the cluster, and gives the local paths of an application that is no Compose project their treatments. */
export async function openPathData<Result extends Treated>(
  context: DeployContext,
  source: PathSource<Result>,
  query: PathQuery,
  stored: StoredFiles,
): Promise<PathData<Result>> {
  const state = await readPathState(context, query, stored);
  const cluster = await chooseTreatments(context.api, source, state, mountOptionsOf(state, stored));
  return new PathData(context, stored, cluster);
}

/**
 * The local paths of any application, with their treatments. `binds` plans what they need in the cluster, and
 * `createVolumes` carries that out. Only that and `recordPaths` change anything.
 */
export class PathData<Result extends Treated> {
  readonly conversion: Result;
  protected readonly context: DeployContext;
  readonly #stored: StoredFiles;
  readonly #cluster: ClusterPaths<Result>;
  /** The keys of the reported warnings. Some checks run both before and after a deployment. */
  readonly #warned = new Set<string>();
  /** The local files as {@link PathData.unappliedEdits} has seen them. */
  #copied: readonly CopiedPath[] = [];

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
    return binds;
  }

  /**
   * Returns the consequences of deploying these services: the writes that containers would lose, and the local
   * edits that they would not get. `isChanging` tells which services get new containers.
   */
  async consequences(
    services: readonly DataUser[],
    binds: readonly PlannedBind[],
    isChanging: (service: string) => boolean = () => true,
  ): Promise<Consequence[]> {
    const [context, cluster] = [this.context, this.#cluster];
    const uploads = await checkUploadWrites(context, services, binds, isChanging, cluster);
    for (const warning of uploads.warnings) this.warnOnce(warning);
    this.#warnOfOverrides(binds);

    const all = [
      ...uploads.consequences,
      ...(await findLeftVolumes(context, binds, isChanging, cluster)),
      ...(await this.unappliedEdits(binds)),
    ];
    return [...new Map(all.map((each) => [each.name, each])).values()];
  }

  /** Returns the local edits that no command applies, because containers see a volume in place of the path. */
  async unappliedEdits(binds: readonly PlannedBind[]): Promise<Consequence[]> {
    this.#copied = await readCopiedPaths(this.#unseen(binds), this.#cluster);
    return findUnappliedEdits(this.context, this.#copied, this.#cluster);
  }

  /** Records the local files and mounts of existing volumes. Call it once their consequences are accepted. */
  recordPaths(): Promise<void> {
    const existing = this.#copied.filter(({ binds }) => !binds[0].isNew && !binds[0].isCopied);
    return recordCopiedPaths(this.context, existing, this.#cluster, this.#stored);
  }

  /** Names the configuration that another machine mounts through an override, whose files no command can read. */
  #warnOfOverrides(binds: readonly PlannedBind[]): void {
    const { local, source } = this.#cluster;
    for (const { mountedOn, shown, hasContent, isFile, isWritable } of binds) {
      const mayBeConfiguration = hasContent && (isFile || !isWritable);
      if (mountedOn === undefined || mountedOn === local?.name || !mayBeConfiguration) continue;
      const fix = `to send it, set ${source.terms.setting(shown, "upload")}`;
      this.warnOnce(`${shown} is used in place on ${mountedOn}, so only edits there apply; ${fix}`);
    }
  }

  /** Returns the paths in whose place containers see a copy, or another machine's configuration. */
  #unseen(binds: readonly PlannedBind[]): PlannedBind[] {
    const here = this.inPlaceHere(binds);
    return binds.filter((bind) => {
      const { action, isShared, inPlace, isFile, isWritable, isConfiguration } = bind;
      if (action !== "pin" && !isShared) return false;
      const isEditedByUser = this.context.isTracked || isFile || !isWritable || isConfiguration;
      return !inPlace || (!here.includes(bind) && isEditedByUser);
    });
  }

  /** Returns the paths that are in place on the machine that runs this command. */
  inPlaceHere(binds: readonly PlannedBind[]): PlannedBind[] {
    const { local } = this.#cluster;
    if (local === undefined) return [];
    return binds.filter(
      ({ inPlace, machine, mountedOn = machine }) => inPlace && mountedOn === local.name,
    );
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
    // The files are listed first, so that an edit during the copy is noticed by the next command.
    const filled = this.#unseen(binds).filter(({ isNew }) => isNew);
    const copied = await readCopiedPaths(filled, this.#cluster);
    await createVolumes(this.context, binds, this.#cluster, homes);
    await recordCopiedPaths(
      this.context,
      copied,
      { ...this.#cluster, records: new Map() },
      this.#stored,
    );
  }

  protected warnOnce(text: string, key: string = text): void {
    if (this.#warned.has(key)) return;
    this.#warned.add(key);
    this.context.warn({ code: "data", message: harmless(text) });
  }
}
