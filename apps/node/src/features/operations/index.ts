import type { KnownFinding } from "@flotilla/client";
import type { Supervisor } from "@flotilla/supervisor";
import type { Engine } from "../../engine/engine.js";
import { PassLoop } from "../../pass-loop.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { compactionController } from "./controller.js";
import {
  alarmFindings,
  compactionFindings,
  ifStoreAnswers,
  memoryFindings,
  refusalFindings,
  sharedDomainFindings,
} from "./findings.js";
import { probeRoute } from "./port-check/probe-route.js";
import { portCheckRoute } from "./port-check/route.js";
import { limitResolver } from "./resolver.js";
import { SharedOomKills } from "./shared-oom-kills.js";

export { checkPorts, type PortCheck } from "./port-check/check-ports.js";

const SNAPSHOT_CHECK_MS = 60_000;

/** Doctor's checks of the store, the engine and memory, the port check, and the compaction of an external etcd. */
export const operationsFeature: FeatureDefinition = {
  name: "operations",
  open: openOperations,
};

async function openOperations(context: FeatureContext): Promise<Feature> {
  const { config, member, store, keys, view, log } = context;
  const { refused, isForeign } = context.adapted;
  const client = isForeign ? member.client : undefined;
  const sharedKills = new SharedOomKills();
  await sharedKills.latest(Date.now());
  let engine: Engine | undefined;
  let supervisor: Pick<Supervisor, "list"> | undefined;

  async function cluster(signal: AbortSignal): Promise<KnownFinding[]> {
    const checks = [alarmFindings(member, signal)];
    if (client !== undefined) {
      const discovery = { store, view, domain: config.domain };
      checks.push(
        ifStoreAnswers(signal, (signal) => compactionFindings(client, keys.cluster, { signal })),
        ifStoreAnswers(signal, (signal) => sharedDomainFindings(discovery, signal)),
      );
    }
    return (await Promise.all(checks)).flat();
  }

  // The store has no logger, and only notes that its last snapshot has failed.
  async function checkSnapshot(): Promise<void> {
    const reason = member.member?.status().snapshotError;
    if (reason !== undefined) throw new Error(reason);
  }
  const snapshots = new PassLoop({
    task: "take a snapshot of the store",
    pass: checkSnapshot,
    intervalMs: SNAPSHOT_CHECK_MS,
    log,
  });

  return {
    close: () => snapshots[Symbol.asyncDispose](),
    resolver: limitResolver(context.machineId, config.name),
    checks: {
      cluster,
      machine: async () => [
        ...refusalFindings(refused.list(), config.name),
        ...engineFindings(engine, config.name),
        ...memoryFindings(
          supervisor?.list() ?? [],
          await sharedKills.latest(Date.now()),
          config.name,
          Date.now(),
        ),
      ],
    },
    start(parts) {
      engine = parts.engine;
      portCheckRoute(parts.router, context);
      probeRoute(parts.router);
      supervisor = parts.units.supervisor;
      const keep = config["store-keep-revisions"];
      if (client && keep > 0) {
        engine?.addController("compaction", compactionController(client, view, keep));
      }
    },
  };
}

function engineFindings(engine: Engine | undefined, machine: string): KnownFinding[] {
  if (engine?.leading !== true || engine.stall === undefined) return [];
  const hint =
    "fix any problem of the store first, then check the log of the machine that flotilla cluster shows as engine";
  const where = "cluster";
  const what = `placement has stalled, so units do not start or move: ${engine.stall}`;
  const explains = [{ codes: ["task-failing" as const], where: machine }];
  return [{ severity: "error", code: "placement-stalled", where, what, hint, explains }];
}
