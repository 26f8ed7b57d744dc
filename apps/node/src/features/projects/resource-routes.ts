import type { PostDeployment } from "@flotilla/client";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import type { AdoptionSource } from "./adoption.js";
import { checkDefinitions } from "./conflicts.js";
import type { ProjectWriter } from "./project-writer.js";
import { DeploymentSchema, nameOf } from "./routes.js";

/** The external networks that a project is about to join. */
export interface ExternalNetworks {
  readonly project: string;
  readonly names: readonly string[];
  readonly isLimited: boolean;
}

/** Throws NodeError if one of the networks cannot be joined. */
export type NetworkCheck = (networks: ExternalNetworks) => void;

interface ResourceRouteOptions extends AdoptionSource {
  readonly writer: ProjectWriter;
  readonly networkChecks: readonly NetworkCheck[];
}

/** Adds the routes that check and take a project's resources outside a deployment. */
export function resourceRoutes(router: Router, options: ResourceRouteOptions): void {
  // A limited caller gets its names one by one, and is not told who has the others.
  const declared = async ({ request, caller }: Call): Promise<PostDeployment> =>
    caller.project === undefined ? checked(DeploymentSchema, await readJson(request)) : {};
  router
    .on("POST /flotilla/v1/projects/:name/resources/check", async (call) => {
      const warnings = checkDefinitions(options, nameOf(call), (await declared(call)).defines);
      sendJson(call.response, 200, { warnings });
    })
    .on("POST /flotilla/v1/projects/:name/resources", async (call) => {
      const project = nameOf(call);
      const body = checked(DeploymentSchema, await readJson(call.request));
      const isLimited = call.caller.project !== undefined;
      const names = body.external?.network ?? [];
      if (names.length > 0) await options.view.refresh();
      for (const check of options.networkChecks) check({ project, names, isLimited });
      await options.writer.declare(project, isLimited ? {} : body);
      call.response.writeHead(204).end();
    });
}
