import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../errors.js";
import type { RegistryKeys } from "../state/keys.js";
import { downMachines, nameOfMachine } from "../state/membership/roster.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { deleteOp, isThere, unchanged } from "../state/writes/registry.js";
import { sendJson } from "./http-errors.js";
import type { Router } from "./router.js";

export interface DownMachineRoutesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** Lists the machines that are down, and forgets one. */
export function downMachineRoutes(router: Router, options: DownMachineRoutesOptions): void {
  const { store, keys, view } = options;
  router
    .on("GET /flotilla/v1/machines/down", ({ response }) => {
      sendJson(response, 200, downMachines(view));
    })
    .on("DELETE /flotilla/v1/machines/down/:id", async ({ response, parameters, signal }) => {
      const id = parameters["id"] ?? "";
      const name = nameOfMachine(view, id);
      if (view.records.member.has(id)) {
        throw new NodeError(
          "membership-conflict",
          `cannot forget ${name}: it has joined the cluster`,
          {
            hint: `lock it out with flotilla machine remove ${name}`,
          },
        );
      }
      const key = keys.of("roster", id);
      const { succeeded, revision } = await store.txn(
        { compare: [isThere(key), unchanged(keys.machine(id), 0)], success: [deleteOp(key)] },
        { signal },
      );
      if (!succeeded) {
        throw new NodeError("not-found", `cannot forget ${name}: it is not listed as down`, {
          hint: "stop flotillad there first; flotilla machine ls shows each machine's state",
        });
      }
      await view.reaches(revision);
      response.writeHead(204).end();
    });
}
