import type { CallerInfo, Role } from "@flotilla/client";
import { sendJson } from "./http-errors.js";
import type { Router } from "./router.js";

/** The dashboard's static files, and the route from which it learns its user's role. */
export function dashboardRoutes(router: Router): void {
  router
    .serveFiles("/ui", async (request, response) => {
      const { serveDashboard } = await import("@flotilla/dashboard");
      await serveDashboard(request, response);
    })
    .on("GET /flotilla/v1/whoami", ({ response, caller }) => {
      const { name, role, project } = caller;
      const info: CallerInfo = { name, role: role as Role, ...(project && { project }) };
      sendJson(response, 200, info);
    });
}
