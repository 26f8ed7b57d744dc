import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import type { PoolApi } from "./pool-api.js";

/** Serves machine pools. `load` imports their code on first use. */
export function poolRoutes(
  router: Router,
  load: () => Promise<PoolApi>,
  hasPools: () => boolean,
): void {
  router
    .on("GET /flotilla/v1/pools", async ({ response }) => {
      sendJson(response, 200, hasPools() ? (await load()).list() : []);
    })
    .on("PUT /flotilla/v1/pools/:name", async ({ request, response, parameters, signal }) => {
      const body = await readJson(request);
      sendJson(response, 200, await (await load()).create(parameters["name"] ?? "", body, signal));
    })
    .on("PUT /flotilla/v1/pools/:name/size", async ({ request, response, parameters }) => {
      const body = await readJson(request);
      sendJson(response, 200, await (await load()).scale(parameters["name"] ?? "", body));
    })
    .on("DELETE /flotilla/v1/pools/:name", async ({ response, parameters, query }) => {
      await (await load()).remove(parameters["name"] ?? "", query.get("keepServers") === "true");
      response.writeHead(204).end();
    });
}
