import { join } from "node:path";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Projects, projectsFeature } from "../projects/index.js";
import { type Volumes, volumesFeature } from "../volumes/index.js";
import { HistoryFiles } from "./files.js";
import { record } from "./recorder.js";
import { historyRoutes } from "./routes.js";
import { UnitMeter } from "./unit-meter.js";

interface Needs {
  readonly projects: Projects;
  readonly volumes: Volumes;
}

/** Volumes are measured at most once in this many intervals. */
const VOLUME_INTERVALS = 10;

/** The resource use of the last 7 days. Each machine keeps its own, and nothing goes into the store. */
export const historyFeature: FeatureDefinition<Feature, Needs> = {
  name: "history",
  needs: { projects: projectsFeature, volumes: volumesFeature },
  open: openHistory,
};

async function openHistory(context: FeatureContext, needs: Needs): Promise<Feature> {
  const { config, directory, view, models, peers, machineId } = context;
  const { local, sizes } = needs.volumes;
  const files = new HistoryFiles(join(directory.path, "history"));
  const intervalMs = 1_000 * config["history-interval"];
  const closing = new AbortController();
  return {
    start({ router, units: { supervisor } }) {
      historyRoutes(router, {
        config,
        view,
        peers,
        machineId,
        files,
        ownership: needs.projects.ownership,
      });
      if (intervalMs === 0) return;
      const units = new UnitMeter({
        supervisor,
        subjectOf(unit) {
          const known = view.units.get(unit);
          if (known === undefined) return undefined;
          return { unit, created: known.createRevision, ...models.get(unit, known.value).compose };
        },
        volumesOf: (unit) =>
          (local.uses.get(unit) ?? []).map((copy) => ({ key: copy.id, bytes: sizes.of(copy) })),
        now: () => performance.now(),
      });
      const prepare = (): void => {
        const used = [...local.uses.values()].flat();
        sizes.keepFresh(used, VOLUME_INTERVALS * intervalMs);
      };
      const log = context.log.child({ part: "history" });
      const options = { files, units, dataDirectory: directory.path, intervalMs, prepare, log };
      void record(options, closing.signal).finally(() => units[Symbol.dispose]());
    },
    // It must not wait for a sample: after a handover, the helper answers no pending request.
    close: async () => closing.abort(),
  };
}
