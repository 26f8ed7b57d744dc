import { randomUUID } from "node:crypto";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import type { KeyValue } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord } from "../../../state/records.js";
import { withNewRun } from "../../../state/runs/start-run.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { deleteOp, putOp, unchanged, unitHash } from "../../../state/writes/registry.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { caddyUnit } from "../proxy/caddy-unit.js";

/** The parts of the daemon that {@link ProxyUnitController} uses. */
export interface ProxyUnitControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
}

/**
 * Creates Caddy's unit while a unit declares a host name, and removes it afterwards. It never replaces
 * the file: that would restart all proxies at once, whenever a leader of another version took over.
 */
export class ProxyUnitController implements Controller {
  readonly #options: ProxyUnitControllerOptions;

  constructor(options: ProxyUnitControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<undefined> {
    const { keys, view, routes } = this.#options;
    const isNeeded = routes.table().routes.length > 0;
    const known = view.units.get(INGRESS_UNIT);
    if (isNeeded === (known !== undefined)) return;
    if (unreadableOfUnit(view, INGRESS_UNIT) !== undefined) return;
    if (!isNeeded && !view.canReadAll()) return;
    const content = caddyUnit();
    const launched = withNewRun(undefined, { id: randomUUID(), cause: "cluster" });
    const desired = encodeRecord("desired", launched);
    const success = isNeeded
      ? [
          putOp(
            keys.unit(INGRESS_UNIT),
            encodeRecord("unit", { content, hash: unitHash(content) }),
          ),
          putOp(keys.desired(INGRESS_UNIT), desired),
        ]
      : (["unit", "desired", "rollout", "failure"] as const).map((kind) =>
          deleteOp(keys.of(kind, INGRESS_UNIT)),
        );
    await commit(this.#options, leadership, {
      compare: [unchanged(keys.unit(INGRESS_UNIT), known?.modRevision ?? 0)],
      success,
    });
  }
}
