import type { Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { unchanged } from "../../../state/registry.js";
import { dropWrites } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { nameOf } from "../../projects/index.js";
import { findCheckpoint } from "./plan/choose.js";

/** The parts of the daemon that the route uses. */
type RouteOptions = Pick<FeatureContext, "store" | "keys" | "view">;

/** Adds the route that deletes a checkpoint. */
export function checkpointRoutes(router: Router, options: RouteOptions): void {
  const { store, keys, view } = options;
  router.on("DELETE /flotilla/v1/projects/:name/checkpoints/:revision", async (call) => {
    const project = nameOf(call);
    const { revision: given = "" } = call.parameters;
    if (!/^\d{1,9}$/.test(given)) {
      throw new NodeError(
        "bad-request",
        `${JSON.stringify(given)} is not the number of a revision`,
      );
    }
    await view.refresh();
    const { id, revision } = findCheckpoint(project, Number(given), options);
    const isRead = [...view.records.checkpoint.values()].some(
      ({ value }) => value.state === "taking" && value.staged?.from === id,
    );
    const modRevision = view.records.checkpoint.get(id)?.modRevision ?? 0;
    const compare = [unchanged(keys.of("checkpoint", id), modRevision)];
    const result = isRead
      ? undefined
      : await store.txn({ compare, success: dropWrites([id], options) });
    if (!result?.succeeded) {
      const message = `cannot delete the checkpoint of revision ${revision}: a deployment is using it`;
      throw new NodeError("project-conflict", message, { hint: "try again when that has ended" });
    }
    await view.reaches(result.revision);
    call.response.writeHead(204).end();
  });
}
