import type { Finding } from "@flotilla/client";
import {
  alarmFindings,
  compactionFindings,
  ifStoreAnswers,
  refusalFindings,
  sharedDomainFindings,
} from "../api/doctor/store-findings.js";
import { compactionDuty } from "../engine/compaction-duty.js";
import type { Engine } from "../engine/engine.js";
import type { Feature, FeatureContext } from "../features/feature.js";
import type { DaemonStore } from "../store/daemon-store.js";

/** Adds doctor's checks of the store and the engine, and the compaction of an external etcd. */
export function openOperations(
  { config, member, store, keys, view }: Omit<FeatureContext, "directory" | "peers">,
  { refused, isForeign }: DaemonStore,
): Feature {
  const client = isForeign ? member.client : undefined;
  let engine: Engine | undefined;

  async function cluster(signal: AbortSignal): Promise<Finding[]> {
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

  return {
    checks: {
      cluster,
      machine: () => [...refusalFindings(refused.list(), config.name), ...engineFindings(engine)],
    },
    start(parts) {
      engine = parts.engine;
      const keep = config["store-keep-revisions"];
      if (client && keep > 0) engine?.addDuty("compaction", compactionDuty(client, view, keep));
    },
  };
}

function engineFindings(engine: Engine | undefined): Finding[] {
  if (engine?.leading !== true) return [];
  const hint =
    "fix any problem of the store first, then check the log of the machine that flotilla cluster shows as engine";
  const where = "cluster";
  const findings = engine.failingDuties.map(({ name, reason }): Finding => {
    const what = `the ${name} controller keeps failing: ${reason}`;
    return { severity: "warning", code: "controller-failing", where, what, hint };
  });
  if (engine.stall === undefined) return findings;
  const what = `placement has stalled, so units do not start or move: ${engine.stall}`;
  return [{ severity: "error", code: "placement-stalled", where, what, hint }, ...findings];
}
