import { readText, type UnitStatusReport } from "@flotilla/client";
import type { Compare } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { removeStoreKeys } from "../../container-store/index.js";
import { type Coordinator, holderOfDeployment } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { areRoutesLoading, ClusterRoutes } from "../../ingress/index.js";
import {
  fingerprintKeyOf,
  importVolume,
  isGeneratedFile,
  lastFilesKey,
  type Ownership,
  ownedVolumes,
  type ProjectLeftovers,
} from "../../projects/index.js";
import type { Vault } from "../../secrets/index.js";
import { listVolumes, removeVolume } from "../../volumes/index.js";
import type { Effects } from "./step-run.js";

/** The parts of the daemon that effects use. */
export interface EffectsOptions extends FeatureContext {
  readonly ownership: Ownership;
  readonly vault: Vault;
  readonly coordinator: Coordinator;
}

/** Returns the effects on a real cluster. */
export function clusterEffects(options: EffectsOptions): Effects {
  const { peers, store, view } = options;
  const path = (unit: string) => `/flotilla/v1/local/units/${encodeURIComponent(unit)}` as const;
  const routes = new ClusterRoutes(view, options.models);
  return {
    areRoutesLoading: () => areRoutesLoading(view, routes),
    prepareData: (...request) => options.coordinator.prepare(...request),
    async exitCode(unit, machine) {
      const response = await peers.open(machine, { route: `GET ${path(unit)}/status` }).catch(skip);
      if (response === undefined) return undefined;
      const { exitCode, exitSignal } = JSON.parse(await readText(response)) as UnitStatusReport;
      return exitSignal === undefined ? exitCode : 128;
    },
    // A container that has just exited, or whose machine is down, needs no timeout.
    async setStopTimeout(unit, machine, timeoutMs) {
      const request = { route: `PUT ${path(unit)}/stop-timeout`, body: { timeoutMs } } as const;
      (await peers.open(machine, request).catch(skip))?.resume();
    },
    async cleanUp(project, { volumes, keys }, fence) {
      const isCurrent = async (): Promise<boolean> =>
        (await store.txn({ compare: fence, success: [] })).succeeded;
      await removeUnusedFiles(project, fence, options);
      for (const volume of volumes) {
        await view.refresh();
        if (!ownedVolumes(project, options).has(volume) || !(await isCurrent())) continue;
        const active = [...view.records.deployment].find(
          ([name, { value }]) => name.startsWith(`${project}/`) && value.phase === "running",
        );
        await removeVolume(options, volume, {}, active && holderOfDeployment(active[0]));
      }
      if (keys && (await isCurrent())) await removeStoreKeys(project, options);
    },
  };
}

function skip(error: unknown): undefined {
  if (!NodeError.is(error)) throw error;
  return undefined;
}

/** Removes the generated files that `down` has kept, when their project is removed. */
export function lastFilesLeftovers(options: Omit<EffectsOptions, "coordinator">): ProjectLeftovers {
  const { store, keys, view } = options;
  return {
    async remove(project) {
      if (!view.records.retained.has(`${project}/last`)) return;
      await view.reaches((await store.delete(lastFilesKey(keys, project))).revision);
      await removeUnusedFiles(project, [], options);
    },
  };
}

/** Removes a project's files that no unit or rollback needs, and its key with the last of them. */
async function removeUnusedFiles(
  project: string,
  fence: readonly Compare[],
  options: Omit<EffectsOptions, "coordinator">,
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
  let isNeeded = false;
  for (const { kind, name, units, retained } of files.filter((one) => one.name !== key)) {
    const removal =
      units.length > 0 || retained ? undefined : vault.remove(kind, name, false, fence);
    if (!(await removal?.then(() => true, skip))) isNeeded = true;
  }
  // The name of a shared upload's volume has a fingerprint too.
  isNeeded ||= listVolumes(options).some(
    ({ name, state }) =>
      state !== "deleting" && importVolume(project, name).source.type === "shared-upload",
  );
  if (isNeeded || !files.some(({ name }) => name === key)) return;
  await vault.remove("config", key, false, fence).catch(skip);
}
