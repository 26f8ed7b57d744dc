import type { PostDeployment } from "@flotilla/client";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import type { AdoptionSource } from "./adoption.js";
import { checkDefinitions } from "./conflicts.js";
import type { ProjectWriter } from "./project-writer.js";
import { DeploymentSchema, nameOf } from "./routes.js";

/** Adds the routes that check and take a project's resources outside a deployment. */
export function resourceRoutes(
  router: Router,
  options: AdoptionSource & { readonly writer: ProjectWriter },
): void {
  // A limited caller gets its names one by one, and is not told who has the others.
  const declared = async ({ request, caller }: Call): Promise<PostDeployment> =>
    caller.project === undefined ? checked(DeploymentSchema, await readJson(request)) : {};
  router
    .on("POST /flotilla/v1/projects/:name/resources/check", async (call) => {
      const warnings = checkDefinitions(options, nameOf(call), (await declared(call)).defines);
      sendJson(call.response, 200, { warnings });
    })
    .on("POST /flotilla/v1/projects/:name/resources", async (call) => {
      await options.writer.declare(nameOf(call), await declared(call));
      call.response.writeHead(204).end();
    });
}
