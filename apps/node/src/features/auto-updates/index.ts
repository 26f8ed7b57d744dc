import { backgroundTask } from "../../background-task.js";
import type { Controller } from "../../engine/engine.js";
import { backupsFeature, mayBeCopy } from "../backups/index.js";
import { dataFeature } from "../data/index.js";
import { type Deployments, deploymentsFeature } from "../deployments/index.js";
import type { Feature, FeatureDefinition } from "../feature.js";
import { type Images, imagesFeature } from "../images/index.js";
import { type Projects, projectsFeature } from "../projects/index.js";
import { autoUpdateFindings } from "./findings.js";
import { warnOfIdleSelection } from "./folders.js";
import { otherWritersRecorder } from "./other-writers.js";
import { AUTO_UPDATE_KINDS } from "./records.js";
import { clusterSetting, settingsRoutes } from "./settings.js";
import { Updater, type UpdaterOptions } from "./updater.js";
import { autoUpdateResolver } from "./watches.js";

interface Needs extends Readonly<Record<string, Feature>> {
  readonly deployments: Deployments;
  readonly images: Images;
  readonly projects: Projects;
}

/** The pause between two steps of a project, and after a step that has failed. */
const STEP_MS = 1_000;
const RETRY_MS = 30_000;
/** The pause for an idle project that only the cluster's setting covers. There may be many of those. */
const IDLE_MS = 10_000;
/** The number of projects that ask registries and pull at the same time. */
const CONCURRENT_MAX = 8;

/** Automatic image updates of Compose services and of the containers of folders. */
export const autoUpdatesFeature: FeatureDefinition<Feature, Needs> = {
  name: "auto-updates",
  kinds: AUTO_UPDATE_KINDS,
  needs: {
    backups: backupsFeature,
    data: dataFeature,
    deployments: deploymentsFeature,
    images: imagesFeature,
    projects: projectsFeature,
  },
  async open(context, { deployments, images, projects }) {
    const { tags, configOf } = images;
    const { ownership, revisions } = projects;
    const { store, keys, view, models } = context;
    const { list: deploymentsOf, dataOf } = deployments;
    const closing = new AbortController();
    return {
      beforePlan: otherWritersRecorder({ store, keys, view, deploymentsOf, dataOf }),
      resolver: async (request) => {
        warnOfIdleSelection(request, context.view);
        return autoUpdateResolver(request);
      },
      checks: { cluster: () => autoUpdateFindings(context.view) },
      start({ router, engine, resolvers }) {
        settingsRoutes(router, context);
        const controller = autoUpdateController({
          store,
          keys,
          view,
          models,
          ownership,
          revisions,
          tags,
          configOf,
          signal: closing.signal,
          now: Date.now,
          log: context.log.child({ part: "auto-updates" }),
          deployer: deployments.deployer(resolvers),
          deploymentsOf,
          dataOf,
        });
        engine?.addController("auto-updates", controller);
      },
      close: async () => closing.abort(),
    };
  },
};

/** A step may wait for a registry, so it runs in the background. */
function autoUpdateController(options: UpdaterOptions): Controller {
  const { view, models, log, signal } = options;
  /** The earliest time of each project's next step. Infinity stands for one in progress. */
  const next = new Map<string, number>();
  let asking = { version: -1, projects: [] as string[] };
  const pauseOf = (project: string): number => {
    const isUpdating = view.records.autoUpdate.get(project)?.value.attempt !== undefined;
    const isIdle = clusterSetting(view) && !isUpdating && !asking.projects.includes(project);
    return isIdle ? IDLE_MS : STEP_MS;
  };
  return {
    async run(leadership) {
      const version = view.versionOf("unit");
      if (version !== asking.version) {
        const projects = [...view.units].flatMap(([name, { value }]) => {
          // A folder has no schedule of its own.
          const { compose, composeSection, isComposeService } = models.get(name, value);
          if (composeSection?.autoUpdate === undefined) return [];
          return (isComposeService && compose?.project) || [];
        });
        asking = { version, projects };
      }
      const covered = clusterSetting(view) ? view.records.project.keys() : [];
      const all = new Set([...asking.projects, ...covered, ...view.records.autoUpdate.keys()]);
      for (const [name, at] of next) if (!all.has(name) && at < Infinity) next.delete(name);
      // A restored cluster may be a trial, whose original is still running.
      if (all.size === 0 || mayBeCopy(view)) return undefined;
      const running = [...next.values()].filter((at) => at === Infinity).length;
      const due = [...all]
        .filter((name) => (next.get(name) ?? 0) <= performance.now())
        .sort((a, b) => (next.get(a) ?? 0) - (next.get(b) ?? 0));
      for (const project of due.slice(0, CONCURRENT_MAX - running)) {
        next.set(project, Infinity);
        const task = backgroundTask(log, `update the images of project ${project}`);
        const failed = (error: unknown): number => {
          if (!signal.aborted) task.failed(error);
          return RETRY_MS;
        };
        void new Updater(options, project, leadership)
          .step()
          .then(task.succeeded)
          .then(() => pauseOf(project), failed)
          .then((pauseMs) => next.set(project, performance.now() + pauseMs));
      }
      return STEP_MS;
    },
  };
}
