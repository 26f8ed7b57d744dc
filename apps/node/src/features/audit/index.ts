import { liveManagers } from "../../api/auth/managers.js";
import { NodeError } from "../../errors.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Projects, projectsFeature } from "../projects/index.js";
import { targetName, targetOwner } from "./owner.js";
import { AuditQueue } from "./queue.js";
import { recorder, snapshotRecorder } from "./recorder.js";
import { auditRoutes, RELAY_ROUTE } from "./routes.js";
import { Trail } from "./trail.js";
import { AuditWriter, type Sink } from "./writer.js";

interface Needs {
  readonly projects: Projects;
}

/** The audit trail: who changed, ran or exported what through the API, and who was refused. */
export const auditFeature: FeatureDefinition<Feature, Needs> = {
  name: "audit",
  needs: { projects: projectsFeature },
  open: openAudit,
};

async function openAudit(context: FeatureContext, { projects }: Needs): Promise<Feature> {
  const { config, member, store, keys, view } = context;
  const { isWorker } = member;
  const queue = new AuditQueue(config.name);
  const trail = new Trail(store, keys);
  const sink: Sink = isWorker ? relay(context) : (records, signal) => trail.append(records, signal);
  const writer = new AuditWriter(queue, sink, context.log.child({ part: "audit" }));
  const projectOf = targetOwner(projects.ownership);
  context.snapshots.observe(snapshotRecorder(queue, config.name));
  return {
    start({ router }) {
      const nameOf = (route: string, id: string) => targetName(view, route, id);
      router.observe(recorder({ queue, machine: config.name, isWorker, projectOf, nameOf }));
      auditRoutes(router, {
        trail,
        projectOf,
        createdAt: (project) => projects.ownership.project(project)?.createdAt,
        flush: () => writer.flush(),
        nameOf: (id) => view.records.member.get(id)?.value.name ?? id,
      });
    },
    close: () => writer.close(),
  };
}

/** Sends entries to a manager, and to the next one after a failure. */
function relay({ view, peers }: FeatureContext): Sink {
  let failures = 0;
  return async (records, signal) => {
    const managers = liveManagers(view);
    const manager = managers[failures % managers.length];
    if (manager === undefined) throw new NodeError("machine-unreachable", "no manager is up");
    try {
      (await peers.open(manager.id, { route: RELAY_ROUTE, body: records, signal })).resume();
    } catch (error) {
      failures++;
      throw error;
    }
  };
}
