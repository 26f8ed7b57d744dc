import { NodeError } from "../../errors.js";
import { PassLoop } from "../../pass-loop.js";
import { dataFeature } from "../data/index.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { imagesFeature } from "../images/index.js";
import { ingressFeature } from "../ingress/index.js";
import { localPathsFeature } from "../local-paths/index.js";
import { membershipFeature } from "../membership/index.js";
import { poolsFeature } from "../pools/index.js";
import { projectsFeature } from "../projects/index.js";
import { SECRET_CONSUMERS, secretsFeature } from "../secrets/index.js";
import { volumesFeature } from "../volumes/index.js";
import { AccessSaver } from "./access/saver.js";
import { backupClaims } from "./claims.js";
import type { BackupNeeds } from "./context.js";
import { Operations } from "./controller/operations.js";
import { itemsVersion, recordItems } from "./controller/record-items.js";
import { backupAdvice } from "./controller/restore-advice.js";
import { startWhatIsDue } from "./controller/scheduler.js";
import { credentialsId } from "./credentials.js";
import { mayHoldCredentials } from "./exposed-machines.js";
import { backupFindings } from "./findings.js";
import { startTasks } from "./machine/tasks.js";
import { BACKUP_KINDS } from "./records.js";
import { resticVersion } from "./restic/program.js";
import { backupRoutes } from "./routes.js";
import { settingsOf } from "./settings.js";

export { requireWholeRecovery } from "./recovery/losses.js";
export { type Recovery, recover } from "./recovery/recover.js";
export { resticVersion } from "./restic/program.js";
export { mayBeCopy, PAUSED_AFTER_RESTORE, PAUSED_IN_TRIAL } from "./settings.js";

/** How often the leader looks for work that is due. */
const SCHEDULE_MS = 5_000;

/** Scheduled backups of the whole cluster to a restic repository. */
export const backupsFeature: FeatureDefinition<Feature, BackupNeeds> = {
  name: "backups",
  kinds: BACKUP_KINDS,
  constraint: backupClaims,
  needs: {
    localPaths: localPathsFeature,
    data: dataFeature,
    secrets: secretsFeature,
    volumes: volumesFeature,
    images: imagesFeature,
    ingress: ingressFeature,
    membership: membershipFeature,
    pools: poolsFeature,
    projects: projectsFeature,
  },
  capabilityUsers: {
    backups: ({ records }) => (records.backupSettings.size > 0 ? ["the backup settings"] : []),
  },
  open: openBackups,
};

async function openBackups(given: FeatureContext, needs: BackupNeeds): Promise<Feature> {
  const { config, directory, member, store, keys, view, models, planner, peers, machineId } = given;
  const { data, secrets, volumes, images, ingress, projects } = needs;
  const log = given.log.child({ part: "backups" });
  const closing = new AbortController();
  const context = {
    config,
    directory,
    member,
    store,
    keys,
    view,
    models,
    planner,
    peers,
    machineId,
    data,
    secrets,
    volumes,
    images,
    ingress,
    projects,
    log,
    closing: closing.signal,
  };
  const { writerStops } = data;
  let loop: PassLoop | undefined;
  let accessSaver: AccessSaver | undefined;
  const credentialsOf = (machine: string): string[] =>
    [...view.records.backupOperation.values()]
      .filter(({ value }) => value.machines.includes(machine))
      // `configure` stores its new credentials only after its machines were accepted.
      .filter(({ value }) => value.type === "configure" || mayHoldCredentials(view, machine))
      .map(({ value }) => credentialsId(value.credentials, "machine"));
  return {
    contributions: [SECRET_CONSUMERS.contribute(credentialsOf)],
    capabilities: await resticVersion().then(
      () => ["backups"] as const,
      () => [],
    ),
    advice: backupAdvice(context),
    checks: { cluster: () => backupFindings(context, Date.now()) },
    start({ router, units, engine }) {
      const runTask = startTasks(router, { ...context, writerStops, supervisor: units.supervisor });
      const director = {
        ...context,
        runTask,
        operations: new Operations(context),
        now: () => performance.now(),
      };
      backupRoutes(router, director);
      if (engine === undefined) return;
      accessSaver = new AccessSaver(director, () => engine.leading);
      let recorded: number | undefined;
      const pass = async (): Promise<void> => {
        if (!view.connected || !engine.leading) return;
        const version = itemsVersion(view);
        if (version !== recorded) await recordItems(director, Date.now());
        recorded = version;
        await startWhatIsDue(director, Date.now());
      };
      loop = new PassLoop({
        task: "schedule backups",
        pass,
        intervalMs: SCHEDULE_MS,
        log,
        rest: { when: () => !engine.leading || !isInUse(view), until: [view] },
      });
    },
    async close() {
      closing.abort(new NodeError("failed", `flotillad on ${config.name} is stopping`));
      await Promise.all([loop, accessSaver].map((part) => part?.[Symbol.asyncDispose]()));
    },
  };
}

function isInUse(view: FeatureContext["view"]): boolean {
  return settingsOf(view) !== undefined || view.records.backupOperation.size > 0;
}
