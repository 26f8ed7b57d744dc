import { readText, type UnitStatusReport } from "@flotilla/client";
import type { Compare } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { removeStoreKeys } from "../../container-store/index.js";
import { type Coordinator, holderOfDeployment } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { areRoutesLoading, ClusterRoutes, outdatedProxies } from "../../ingress/index.js";
import {
  deployedGroups,
  fingerprintKeyOf,
  importVolume,
  isGeneratedFile,
  lastFilesKey,
  listData,
  type Ownership,
  ownedVolumes,
  type ProjectLeftovers,
  type Projects,
  retainedBy,
} from "../../projects/index.js";
import { referenceOf, type Vault } from "../../secrets/index.js";
import { listVolumes, removeVolume } from "../../volumes/index.js";
import type { Effects } from "./step-run.js";
import { unusedCheckoutLinks } from "./unused-links.js";

/** The parts of other features that effects use. */
export interface EffectsOptions {
  readonly ownership: Ownership;
  readonly revisions: Projects["revisions"];
  readonly vault: Vault;
  readonly coordinator: Coordinator;
}

/** Returns the effects on a real cluster. */
export function clusterEffects(context: FeatureContext, options: EffectsOptions): Effects {
  const { peers, store, view, models } = context;
  const { ownership } = options;
  const path = (unit: string) => `/flotilla/v1/local/units/${encodeURIComponent(unit)}` as const;
  const routes = new ClusterRoutes(view, models);
  return {
    areRoutesLoading: () => areRoutesLoading(view, routes),
    outdatedProxies: () => outdatedProxies(view, routes),
    prepareData: (...request) => options.coordinator.prepare(...request),

    async exitCode(unit, machine) {
      const response = await peers
        .open(machine, { route: `GET ${path(unit)}/status` })
        .catch(ignoreRefusal);
      if (response === undefined) return undefined;
      const { exitCode, exitSignal } = JSON.parse(await readText(response)) as UnitStatusReport;
      return exitSignal === undefined ? exitCode : 128;
    },

    // A container that has just exited, or whose machine is down, needs no timeout.
    async setStopTimeout(unit, machine, timeoutMs) {
      const request = { route: `PUT ${path(unit)}/stop-timeout`, body: { timeoutMs } } as const;
      const response = await peers.open(machine, request).catch(ignoreRefusal);
      response?.resume();
    },

    async cleanUp(project, { volumes, keys }, fence) {
      const isCurrent = async (): Promise<boolean> =>
        (await store.txn({ compare: fence, success: [] })).succeeded;

      /** Removes a volume of the project, unless the deployment has been cancelled. */
      async function removeOwnVolume(volume: string): Promise<void> {
        await view.refresh();
        const isOwned = ownedVolumes(project, { view, models, ownership }).has(volume);
        if (!isOwned || !(await isCurrent())) return;
        const active = [...view.records.deployment].find(
          ([name, { value }]) => name.startsWith(`${project}/`) && value.phase === "running",
        );
        await removeVolume(context, volume, {}, active && holderOfDeployment(active[0]));
      }

      // Spare the revisions' files while the project has units. This deployment's revision is not stored
      // yet, so the vault takes a project whose services are all renamed for one that is down.
      const revisions = await options.revisions.stored(project);
      const hasUnits = deployedGroups(project, { view, models, ownership }).length > 0;
      const spared = hasUnits ? retainedBy(revisions).references : [];
      await removeUnusedFiles(project, fence, context, options, spared);
      for (const volume of volumes) await removeOwnVolume(volume);

      // A link that cannot be removed now stays for the next deployment.
      const data = listData(project, { view, models, ownership });
      for (const link of unusedCheckoutLinks(data, revisions))
        await removeOwnVolume(link).catch(ignoreRefusal);

      if (keys && (await isCurrent())) await removeStoreKeys(project, context);
    },
  };
}

function ignoreRefusal(error: unknown): undefined {
  if (!NodeError.is(error)) throw error;
  return undefined;
}

/** Removes the generated files that `down` has kept, when their project is removed. */
export function lastFilesLeftovers(
  context: FeatureContext,
  options: Pick<EffectsOptions, "ownership" | "vault">,
): ProjectLeftovers {
  const { store, keys, view } = context;
  return {
    async remove(project) {
      if (!view.records.retained.has(`${project}/last`)) return;
      const { revision } = await store.delete(lastFilesKey(keys, project));
      await view.reaches(revision);
      await removeUnusedFiles(project, [], context, options);
    },
  };
}

/**
 * Removes a project's generated secrets and config files that no unit, revision or hold needs.
 * The key that gives them their fingerprints goes with the last of them.
 */
async function removeUnusedFiles(
  project: string,
  fence: readonly Compare[],
  context: FeatureContext,
  options: Pick<EffectsOptions, "ownership" | "vault">,
  sparedReferences: readonly string[] = [],
): Promise<void> {
  const { vault, ownership } = options;
  const key = fingerprintKeyOf(project);
  const files = (["secret", "config"] as const).flatMap((kind) =>
    vault
      .list(kind)
      .filter(({ name }) => isGeneratedFile(project, name))
      .filter(({ name }) => (ownership.ownerOf(kind, name) ?? project) === project)
      .map((file) => ({ ...file, kind })),
  );

  // A route keeps the users of a failed update, although no unit names them.
  const heldRules = context.view.records.ingressHold.get(project)?.value.earlier ?? [];
  const heldSecrets = heldRules.map(({ basicAuth }) => basicAuth);

  let isKeyNeeded = false;
  for (const { kind, name, units, retained } of files.filter((file) => file.name !== key)) {
    const isSpared = sparedReferences.includes(referenceOf(kind, name));
    if (units.length > 0 || retained || isSpared || heldSecrets.includes(name)) {
      isKeyNeeded = true;
      continue;
    }
    const isRemoved = await vault.remove(kind, name, false, fence).then(() => true, ignoreRefusal);
    if (!isRemoved) isKeyNeeded = true;
  }

  // The name of a shared upload's volume has a fingerprint too.
  isKeyNeeded ||= listVolumes(context).some(
    ({ name, state }) =>
      state !== "deleting" && importVolume(project, name).source.type === "shared-upload",
  );
  if (isKeyNeeded || !files.some(({ name }) => name === key)) return;
  await vault.remove("config", key, false, fence).catch(ignoreRefusal);
}
