import { rm } from "node:fs/promises";
import { deploymentsFeature } from "../deployments/index.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { projectsFeature } from "../projects/index.js";
import { updatesFeature } from "../updates/index.js";
import { backUpStore, backupDirectory } from "./backup.js";
import { BackupExpiry } from "./backup-expiry.js";
import { MigrationController } from "./controller.js";
import { MIGRATIONS } from "./list.js";
import { waitingFindings } from "./waiting.js";

export { withUpgrades } from "./upgrades.js";
export { MIGRATIONS };

/** A daemon reports a wait only once it has run this long, because managers restart one after another. */
const LONG_WAIT_MS = 600_000;

/** The numbered migrations of the stored data. */
export const migrationsFeature: FeatureDefinition = {
  name: "migrations",
  needs: { updates: updatesFeature, projects: projectsFeature, deployments: deploymentsFeature },
  open: openMigrations,
};

async function openMigrations(context: FeatureContext): Promise<Feature> {
  const { config, member, store, keys, view } = context;
  const directory = backupDirectory(context.directory.path);
  // A demoted manager must not keep what only managers may read.
  if (member.isWorker) await rm(directory, { recursive: true, force: true });

  const log = context.log.child({ part: "migrations" });
  const expiry = new BackupExpiry(directory, log);
  const closing = new AbortController();
  const { signal } = closing;
  const now = (): number => performance.now();
  const openedMs = now();
  const controller = new MigrationController({
    store,
    keys,
    view,
    migrations: MIGRATIONS,
    backUp: (isResumed) =>
      backUpStore({ store: member, keys, directory, signal }, isResumed).finally(() =>
        expiry.check(),
      ),
    signal,
    now,
    log,
  });
  // A worker's view lacks most machines.
  const reportsWait = (): boolean => !member.isWorker && now() - openedMs >= LONG_WAIT_MS;
  return {
    checks: {
      cluster: () => (reportsWait() ? waitingFindings(view, MIGRATIONS) : []),
      machine: () => controller.findings(config.name),
    },
    start({ engine }) {
      engine?.addController("migrations", controller);
      void expiry.check();
    },
    async close() {
      closing.abort();
      await controller.settled();
      await expiry[Symbol.asyncDispose]();
    },
  };
}
