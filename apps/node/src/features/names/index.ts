import { existsSync, writeFile } from "node:fs";
import { join } from "node:path";
import { domainPrefix, RecordCache } from "@flotilla/discovery/dns";
import { DNS_OVERFLOW_PORT, DNS_PORT } from "@flotilla/network/internal";
import type { PreparationHook, UnitStatus } from "@flotilla/supervisor";
import { attachmentOf } from "@flotilla/units/internal";
import type { ServingUnits } from "../../agent/traffic/serving-units.js";
import { NodeError } from "../../errors.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import type { MachineNetwork } from "../network/index.js";
import { type Network, networkFeature, PlanCache, reachableResolvers } from "../network/index.js";
import { DroppedQueries } from "./dropped-queries.js";
import { NameService } from "./name-service.js";
import { networkCheckRoutes } from "./network-check.js";
import type { ServerState } from "./protocol.js";
import { nameTable, type TableSource } from "./table.js";

export { NETWORK_CHECK_ROUTE, type PathCheck } from "./network-check.js";

const HINT = `check --dns-forward, and that no other program uses UDP port ${DNS_OVERFLOW_PORT} or ${DNS_PORT}`;

interface Needs {
  readonly network: Network;
}

/** The services that container DNS offers to other features. */
export interface Names extends Feature {
  /** Resolves once the name server answers every current attachment, or has failed. */
  flush(): Promise<void>;
}

/** DNS for containers. It also puts healthy containers behind their service addresses. */
export const namesFeature: FeatureDefinition<Names, Needs> = {
  name: "names",
  needs: { network: networkFeature },
  open: openContainerNames,
};

async function openContainerNames(context: FeatureContext, needs: Needs): Promise<Names> {
  const network = needs.network.machine;
  if (network === undefined) return { flush: async () => undefined };
  const { config, directory, store } = context;
  const log = context.log.child({ part: "names" });
  const domain = config.domain.toLowerCase();
  const pids = new Map<string, number>();
  let records: RecordCache | undefined;
  let service: NameService | undefined;
  let dropped: DroppedQueries | undefined;
  const changed = (): void => service?.changed();
  // A worker follows the whole cluster's endpoints only once a container of its own has asked for one.
  const usedFile = join(directory.path, "network", "uses-discovery");
  const followRecords = (): void => {
    records ??= new RecordCache(store, domainPrefix(domain), changed);
  };
  const onWantsRecords = (): void => {
    followRecords();
    // Without the file, the next daemon waits for another query.
    writeFile(usedFile, "", () => undefined);
  };

  const plans = new PlanCache();
  const state = (): ServerState => ({
    table: plans.pass((planPart) => nameTable(sourceOf(context, network), planPart)),
    ...(records?.listed && {
      cluster: { records: [...records.records], revision: records.revision },
    }),
    pids: [...pids.values()],
  });

  network.onGateway(async (address) => {
    await service?.close();
    if (!context.member.isWorker || existsSync(usedFile)) followRecords();
    const [forward, pidFile] = [config["dns-forward"], join(directory.path, "names.pid")];
    const listen = { address, port: DNS_PORT, overflowPort: DNS_OVERFLOW_PORT };
    const settings = { ...listen, domain, forward, pidFile };
    dropped = new DroppedQueries(listen, config.name);
    service = new NameService(settings, state, onWantsRecords, log);
    changed();
  });
  network.onChange(changed);
  network.onBatch(changed);

  const hook: PreparationHook = {
    name: "names",
    applies: (model) => (attachmentOf(model)?.networks.length ?? 0) > 0,
    async prepare({ model }) {
      await service?.flush();
      if (service?.problem === undefined || !attachmentOf(model)?.requiresNetwork) return undefined;
      throw new NodeError("failed", `cannot start the name server: ${service.problem}`, {
        hint: HINT,
      });
    },
    adopt: async () => undefined,
  };

  return {
    flush: async () => service?.flush(),
    hooks: [hook],
    checks: {
      async machine() {
        if (service?.problem === undefined) {
          const counts = await service?.counts();
          return (counts && dropped?.findings(counts, network.local())) ?? [];
        }
        const what = `containers cannot look up names: ${service.problem}`;
        return [
          { severity: "error", code: "container-dns-failed", where: config.name, what, hint: HINT },
        ];
      },
    },
    start({ router, units: { supervisor, serving } }) {
      networkCheckRoutes(router, context, network, async () => {
        await service?.flush();
        if (service?.problem === undefined) return;
        throw new NodeError("failed", `cannot start the name server: ${service.problem}`);
      });
      const follow = ({ name, address, mainPid }: UnitStatus): void => {
        const pid = address === undefined || mainPid === 0 ? undefined : mainPid;
        if (pid === pids.get(name)) return;
        if (pid === undefined) pids.delete(name);
        else pids.set(name, pid);
        changed();
      };
      supervisor.onChange(follow);
      for (const status of supervisor.list()) follow(status);
      reportServing(serving, network);
    },
    async close() {
      await service?.close();
      await records?.[Symbol.asyncDispose]();
    },
  };
}

function sourceOf(
  { view, models, machineId }: FeatureContext,
  network: MachineNetwork,
): TableSource {
  const dnsOf: TableSource["dnsOf"] = (unit, address) => {
    const file = fileOn(view, unit, machineId);
    const dns = file && attachmentOf(models.get(unit, file).model)?.dns;
    const resolvers = reachableResolvers(dns?.servers ?? [], file?.content ?? "", address);
    return { resolvers, search: dns?.search ?? [] };
  };
  return { view, machineId, local: network.local(), dnsOf };
}

/** The network loads its attachments in the background, so a report may have come too early. */
function reportServing(serving: ServingUnits, network: MachineNetwork): void {
  serving.reportTo(
    (unit, isServing) => network.setServing(unit, isServing),
    (unit) => network.hasOtherReplica(unit),
  );
  const reconcile = (): void => {
    for (const { unit, healthy } of network.local()) {
      if (healthy !== serving.isServing(unit)) serving.report(unit);
    }
  };
  network.onChange(reconcile);
  reconcile();
}
