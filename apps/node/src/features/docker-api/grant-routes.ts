import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import type { FeatureContext } from "../feature.js";
import { isProjectName, type ProjectLeftovers } from "../projects/index.js";
import { grantName, RIGHTS } from "./access/grants.js";

type Parts = Pick<FeatureContext, "store" | "keys" | "view">;

const Grant = v.strictObject({
  project: v.pipe(v.string(), v.check(isProjectName, "expected the name of a project")),
  service: v.pipe(v.string(), v.regex(/^[\w.@-]{1,255}$/, "expected the name of a service")),
  right: v.picklist(RIGHTS),
});

/** Adds the routes by which an admin grants and revokes rights on Docker's socket. */
export function grantRoutes(router: Router, { store, keys, view }: Parts): void {
  router.on("POST /flotilla/v1/docker-socket/grant", async ({ request, response }) => {
    const grant = checked(Grant, await readJson(request));
    const { project, service } = grant;
    const record = encodeRecord("dockerGrant", { project, service });
    const { revision } = await store.put(keys.of("dockerGrant", grantName(grant)), record);
    await view.reaches(revision);
    response.writeHead(204).end();
  });

  router.on("POST /flotilla/v1/docker-socket/revoke", async ({ request, response }) => {
    const grant = checked(Grant, await readJson(request));
    const { deleted, revision } = await store.delete(keys.of("dockerGrant", grantName(grant)));
    if (deleted === 0) {
      const { project, service, right } = grant;
      const message = `cannot revoke ${right} from ${project}/${service}: it was not granted`;
      const hint =
        "flotilla docker socket lists the grants; other access comes from the service's file";
      throw new NodeError("not-found", message, { hint });
    }
    await view.reaches(revision);
    response.writeHead(204).end();
  });
}

/** Deletes a project's grants with it, so that a later project of that name inherits none. */
export function grantLeftovers({ store, keys, view }: Parts): ProjectLeftovers {
  return {
    async remove(project) {
      for (const [name, { value }] of [...view.records.dockerGrant]) {
        if (value.project === project) await store.delete(keys.of("dockerGrant", name));
      }
    },
  };
}
