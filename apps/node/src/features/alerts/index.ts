import { withLimit } from "../../limited.js";
import { PassLoop } from "../../pass-loop.js";
import { isTrial } from "../../state/membership/trial.js";
import type { Feature, FeatureContext, FeatureDefinition, RunningParts } from "../feature.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { alertFindings } from "./findings.js";
import { OutageWatch } from "./outage-watch.js";
import { quorumFinding } from "./quorum-finding.js";
import { Receivers, type SealedReceiver } from "./receivers.js";
import { ALERT_KINDS } from "./records.js";
import { alertRoutes } from "./routes.js";
import { Sender, sendersOf } from "./sender.js";

const PASS_MS = 2_000;
const STORE_MS = 3_000;
/** With an external store every machine may be a manager. Only this many report an outage of it. */
const WATCHERS_MAX = 3;

interface Needs {
  readonly secrets: Secrets;
}

/** Sends doctor's findings and the cluster's events to webhooks. Nothing is checked until the cluster has a receiver. */
export const alertsFeature: FeatureDefinition<Feature, Needs> = {
  name: "alerts",
  kinds: ALERT_KINDS,
  needs: { secrets: secretsFeature },
  open: openAlerts,
};

async function openAlerts(context: FeatureContext, { secrets }: Needs): Promise<Feature> {
  const { config, directory, member, store, keys, view, machineId } = context;
  const closing = new AbortController();
  const { signal } = closing;
  const log = context.log.child({ part: "alerts" });
  const receivers = new Receivers(context, secrets.sealer);
  const outages = new OutageWatch({ directory, receivers, signal, log });
  let running: RunningParts | undefined;
  let sender: Sender | undefined;
  let loaded: { readonly version: number; readonly all: readonly SealedReceiver[] } | undefined;
  const hasLease = (): boolean => (running?.presence.validMs ?? 0) > 0;

  async function loadReceivers(): Promise<readonly SealedReceiver[]> {
    // A rotation of the cluster key encrypts the URLs again.
    const version = view.versionOf("alertReceiver", "secretKey");
    if (loaded?.version === version) return loaded.all;
    const names = [...view.records.alertReceiver.keys()];
    const all = await withLimit(signal, STORE_MS, (limit) =>
      Promise.all(names.map((name) => receivers.read(name, limit))),
    );
    loaded = { version, all };
    return all;
  }

  async function sendAlerts(): Promise<void> {
    if (!hasLease()) return sender?.pass([]);
    const all = isTrial(view) ? [] : await loadReceivers();
    const isWatcher =
      config.store === "embedded" ||
      (all.length > 0 && sendersOf(view).slice(0, WATCHERS_MAX).includes(machineId));
    outages.setReceivers(isWatcher ? all : []);
    await sender?.pass(all);
  }

  async function reportOutage(): Promise<void> {
    if (outages.isIdle) return;
    const ask = (limit: AbortSignal): Promise<unknown> =>
      store.get(keys.cluster, { signal: limit });
    const answers =
      hasLease() ||
      (await withLimit(signal, STORE_MS, ask).then(
        () => true,
        () => false,
      ));
    if (signal.aborted) return;
    await outages.update(answers ? [] : [await quorumFinding(config.name, member)], Date.now());
  }

  // The loops start now, because a machine that boots without a quorum may never get to `start`.
  const tasks = [
    { task: "send alerts", pass: sendAlerts },
    { task: "watch for a lost quorum", pass: reportOutage },
  ];
  const isUnused = (): boolean =>
    hasLease() && outages.isIdle && view.records.alertReceiver.size === 0;
  const rest = { when: isUnused, until: [view] };
  const loops = (member.isWorker ? [] : tasks).map(
    (work) => new PassLoop({ ...work, intervalMs: PASS_MS, log, rest }),
  );
  if (member.isWorker) outages.setReceivers([]);

  return {
    checks: { cluster: () => alertFindings(view) },
    start(started) {
      running = started;
      sender = new Sender({
        store,
        keys,
        view,
        machineId,
        receivers,
        signal,
        log,
        diagnose: started.diagnose,
        hasLease,
      });
      alertRoutes(started.router, receivers);
    },
    async close() {
      closing.abort();
      await Promise.all(loops.map((loop) => loop[Symbol.asyncDispose]()));
    },
  };
}
