import type { Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { claimFence, claimsOn } from "../../../state/data/claims.js";
import { unchanged } from "../../../state/writes/registry.js";
import { dropWrites } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { nameOf } from "../../projects/index.js";
import { findCheckpoint } from "./plan/choose.js";

/** The parts of the daemon that the route uses. */
type RouteOptions = Pick<FeatureContext, "store" | "keys" | "view">;

const ATTEMPTS = 10;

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
    const refuse = (reason: string, hint: string): NodeError => {
      const message = `cannot delete the checkpoint of revision ${revision}: ${reason}`;
      return new NodeError("project-conflict", message, { hint });
    };
    for (let attempt = 0, isDropped = false; !isDropped; attempt++) {
      if (attempt === ATTEMPTS) throw refuse("too many concurrent changes", "try again");
      const [claim] = claimsOn(view, `checkpoint:${id}`);
      if (claim !== undefined) throw refuse(`it is in use by ${claim.what}`, claim.hint);
      const modRevision = view.records.checkpoint.get(id)?.modRevision ?? 0;
      const fence = claimFence(options);
      const result = await store.txn({
        compare: [unchanged(keys.of("checkpoint", id), modRevision), fence.compare],
        success: [...dropWrites([id], options), fence.write],
      });
      await view.reaches(result.revision);
      isDropped = result.succeeded;
    }
    call.response.writeHead(204).end();
  });
}
