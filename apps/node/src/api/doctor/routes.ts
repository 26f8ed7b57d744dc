import * as v from "valibot";
import { checked } from "../checked.js";
import { sendJson } from "../http-errors.js";
import { type Router, readJson } from "../router.js";
import type { Doctor } from "./doctor.js";

const AcceptanceSchema = v.strictObject({ finding: v.pipe(v.string(), v.maxLength(4_096)) });

/** Adds the routes that make a diagnosis, and that accept its findings. */
export function doctorRoutes(router: Router, doctor: Doctor): void {
  router
    .on("GET /flotilla/v1/doctor", async ({ response, signal }) => {
      sendJson(response, 200, await doctor.run(signal));
    })
    .on("POST /flotilla/v1/doctor/accept", async ({ request, response, caller, signal }) => {
      const { finding } = checked(AcceptanceSchema, await readJson(request));
      sendJson(response, 200, await doctor.accept(finding, caller.name, signal));
    })
    .on("POST /flotilla/v1/doctor/reopen", async ({ request, response }) => {
      const { finding } = checked(AcceptanceSchema, await readJson(request));
      await doctor.reopen(finding);
      response.writeHead(204).end();
    });
}
