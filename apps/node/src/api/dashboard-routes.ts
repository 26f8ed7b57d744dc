import type { CallerInfo, Role } from "@flotilla/client";
import { sendJson } from "./http-errors.js";
import type { FileHandler, Router } from "./router.js";

const servePage: FileHandler = async (request, response) => {
  const { serveDashboard } = await import("@flotilla/dashboard");
  await serveDashboard(request, response);
};

/** The dashboard's static files, and the route from which it learns its user's role. */
export function dashboardRoutes(router: Router): void {
  router
    .serveFiles("/", servePage)
    .serveFiles("/ui", servePage)
    .on("GET /flotilla/v1/whoami", ({ response, caller }) => {
      const { name, role, project } = caller;
      const info: CallerInfo = { name, role: role as Role, ...(project && { project }) };
      sendJson(response, 200, info);
    });
}
