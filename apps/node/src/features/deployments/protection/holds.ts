/**
 * A hold keeps a path protected while no unit declares that protection, as when a deployment moves the route
 * to another service. Each project has one record: `rules` end when its deployment succeeds, and `earlier`
 * ones outlast it. So do `earlierNewRoutes`, which keep a wider route's service as their stand-in.
 */
import type { RequestOp } from "@flotilla/kv";
import { type CommitContext, commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { type Hold, routeName } from "../../ingress/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import type { Candidate } from "./candidate.js";

/** The deployment ID of a record whose rules no present deployment ends. */
const NO_DEPLOYMENT = "";

/** Returns the holds of all projects, without those that the controller is about to end. */
export function activeHolds(view: ClusterView, deployments: DeploymentLog): Hold[] {
  return [...view.records.ingressHold].flatMap(([project, { value }]) => {
    const { deployment, rules, earlier = [], newRoutes = [], copyOf } = value;
    const active = hasSucceeded(deployments, project, deployment)
      ? earlier
      : [...rules, ...earlier];
    return active.map((rule) => {
      const isNew = newRoutes.includes(routeName(rule));
      return { project, rule, copyOf, isNew };
    });
  });
}

/** Returns the names of a project's new routes, without those that the controller is about to end. */
export function activeNewRoutes(
  view: ClusterView,
  deployments: DeploymentLog,
  project: string,
): readonly string[] {
  const hold = view.records.ingressHold.get(project)?.value;
  if (hold === undefined) return [];

  const isEnding = hasSucceeded(deployments, project, hold.deployment);
  return (isEnding ? hold.earlierNewRoutes : hold.newRoutes) ?? [];
}

/** Returns the writes that replace a project's holds with those of an accepted deployment. */
export function holdWrites({ id, state, held, copy }: Candidate, keys: RegistryKeys): RequestOp[] {
  if (held === undefined) return [];

  const key = keys.of("ingressHold", state.project);
  if (held.rules.length + held.earlier.length + held.newRoutes.length === 0) return [deleteOp(key)];

  const copyOf = copy?.record?.from;
  const record = {
    deployment: id,
    rules: [...held.rules],
    earlier: [...held.earlier],
    ...(held.newRoutes.length > 0 && { newRoutes: [...held.newRoutes] }),
    ...(held.earlierNewRoutes.length > 0 && { earlierNewRoutes: [...held.earlierNewRoutes] }),
    ...(copyOf && { copyOf }),
  };
  return [putOp(key, encodeRecord("ingressHold", record))];
}

/** Ends the holds of successful deployments and removed projects. After a failure, a later deployment decides. */
export function holdController(
  options: CommitContext & { readonly view: ClusterView; readonly deployments: DeploymentLog },
): Controller {
  const { keys, view, deployments } = options;
  return {
    async run(leadership) {
      await endHoldsOfRemovedProjects(options, leadership);
      for (const [project, { value, modRevision }] of [...view.records.ingressHold]) {
        if (!hasSucceeded(deployments, project, value.deployment)) continue;

        const key = keys.of("ingressHold", project);
        const remaining = value.earlier ?? [];
        const newRoutes = value.earlierNewRoutes ?? [];
        const record = {
          ...value,
          deployment: NO_DEPLOYMENT,
          rules: remaining,
          earlier: [],
          newRoutes,
          earlierNewRoutes: [],
        };
        const isEmpty = remaining.length + newRoutes.length === 0;
        const write = isEmpty ? deleteOp(key) : putOp(key, encodeRecord("ingressHold", record));
        await commit(options, leadership, {
          compare: [unchanged(key, modRevision)],
          success: [write],
        });
      }
      return undefined;
    },
  };
}

async function endHoldsOfRemovedProjects(
  options: CommitContext & { readonly view: ClusterView },
  leadership: number,
): Promise<void> {
  const { keys, view } = options;
  const unreadable = view.unreadableRecords("ingressHold").map(({ name }) => name);
  for (const project of [...view.records.ingressHold.keys(), ...unreadable]) {
    const owner = view.lookup("project", project);
    if (owner.type !== "absent") continue;

    await commit(options, leadership, {
      compare: [owner.unchanged, view.lookup("ingressHold", project).unchanged],
      success: [deleteOp(keys.of("ingressHold", project))],
    });
  }
}

function hasSucceeded(deployments: DeploymentLog, project: string, id: string): boolean {
  return deployments.find(project, id)?.record.phase === "done";
}
