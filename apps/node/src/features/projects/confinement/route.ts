import { SERVICES_MAX } from "@flotilla/internal";
import { isValidUnitName } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { noteOutcome } from "../../../api/observed-request.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { Confinement } from "./index.js";

const Body = v.strictObject({
  units: v.pipe(
    v.array(
      v.strictObject({
        name: v.pipe(v.string(), v.check(isValidUnitName, "must be a unit name")),
        content: v.string(),
        instances: v.exactOptional(v.pipe(v.number(), v.integer(), v.minValue(0))),
      }),
    ),
    v.maxLength(SERVICES_MAX),
  ),
});

/** Adds the route that checks a whole deployment before any of it is written. */
export function checkRoute(router: Router, confinement: Confinement): void {
  router.on("POST /flotilla/v1/projects/:name/check", async ({ request, response, caller }) => {
    const { project } = caller;
    if (project === undefined) return sendJson(response, 200, { limited: false, refusals: [] });
    const { units } = checked(Body, await readJson(request));
    const refusals = confinement.review(project, units);
    // The client stops here, so this is the refusal that the audit trail sees.
    if (refusals.length > 0)
      noteOutcome(request, { error: new NodeError("not-allowed", "refused") });
    sendJson(response, 200, { limited: true, refusals });
  });
}
