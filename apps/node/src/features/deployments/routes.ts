import { randomUUID } from "node:crypto";
import type { DeploymentInfo, Turn } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { nameOf } from "../projects/index.js";
import { waitUntil } from "../volumes/index.js";
import type { Deployer } from "./accept/deployer.js";
import type { DeployerOptions } from "./accept/parts.js";
import { chooseStickyHome } from "./accept/sticky-home.js";
import { describeDeployment } from "./api/progress.js";
import { streamProgress } from "./api/progress-stream.js";
import { asRollback, untilWritten } from "./api/project-rollback.js";
import {
  AllowedMachinesSchema,
  DestroySchema,
  HomesSchema,
  ImageCheckSchema,
  KillSchema,
  OneOffSchema,
  PinSchema,
  PreparationSchema,
  RequestSchema,
  RollbackSchema,
  SubmissionSchema,
  TurnSchema,
} from "./api/schemas.js";
import { deployRemovals } from "./api/unit-commands.js";
import { type KillOptions, killContainers } from "./controller/kill.js";
import { oneOffOf } from "./derived/one-off.js";
import { allowedMachines } from "./plan/allowed-machines.js";
import { readSubmitted } from "./plan/submitted.js";
import { homesOfServices } from "./plan/volume-homes.js";
import type { StoredDeployment } from "./queue/deployment-log.js";
import { checkImages } from "./update/check-images.js";

type RouteOptions = KillOptions &
  Pick<DeployerOptions, "store" | "deployments" | "imageTags" | "revisions" | "resolvers">;

/** Has a manager answer, because workers do not follow the records of deployments. */
const MANAGER = { manager: true };
/** The longest that a request waits for its turn, or for a cancellation to take effect. */
const LONG_POLL_MS = 5_000;

/** Adds the routes that plan, submit, follow and cancel deployments. */
export function deploymentRoutes(router: Router, deployer: Deployer, options: RouteOptions): void {
  planningRoutes(router, deployer, options);
  submissionRoutes(router, deployer, options);
  progressRoutes(router, options);
  queueRoutes(router, options);

  router.on("POST /flotilla/v1/deployments/:name/kill", async (call) => {
    const request = checked(KillSchema, await readJson(call.request));
    const killed = await killContainers(nameOf(call), request, call.caller, options);
    sendJson(call.response, 200, killed);
  });
}

/** Adds the routes with which a client plans a deployment and places its data. */
function planningRoutes(router: Router, deployer: Deployer, options: RouteOptions): void {
  const { view } = options;
  router
    .on("POST /flotilla/v1/deployments/:name/plan", async (call) => {
      const request = checked(RequestSchema, await readJson(call.request));
      sendJson(call.response, 200, await deployer.plan(nameOf(call), request, call.caller));
    })
    .on("POST /flotilla/v1/deployments/:name/images", async (call) => {
      const body = checked(ImageCheckSchema, await readJson(call.request));
      await view.refresh();
      const request = { ...body, project: nameOf(call), caller: call.caller, signal: call.signal };
      sendJson(call.response, 200, await checkImages(request, options));
    })
    .on("POST /flotilla/v1/deployments/:name/homes", async (call) => {
      const request = checked(HomesSchema, await readJson(call.request));
      await view.refresh();
      const services = request.services.map((service) => ({
        ...service,
        definition: readSubmitted(service),
      }));
      sendJson(call.response, 200, homesOfServices(nameOf(call), services, options));
    })
    .on("POST /flotilla/v1/deployments/:name/machines", async (call) => {
      const request = checked(AllowedMachinesSchema, await readJson(call.request));
      await view.refresh();
      const definitions = request.services.map(readSubmitted);
      sendJson(call.response, 200, allowedMachines(nameOf(call), definitions, view));
    })
    .on("POST /flotilla/v1/deployments/:name/one-off", async (call) => {
      const request = checked(OneOffSchema, await readJson(call.request));
      await view.refresh();
      sendJson(call.response, 200, oneOffOf(nameOf(call), request, options));
    })
    .on("POST /flotilla/v1/deployments/:name/pin", async (call) => {
      const request = checked(PinSchema, await readJson(call.request));
      sendJson(call.response, 200, await chooseStickyHome(nameOf(call), request, options));
    });
}

/** Adds the routes that reserve a project, and submit, start and cancel a deployment. */
function submissionRoutes(router: Router, deployer: Deployer, options: RouteOptions): void {
  const { view, deployments } = options;
  const info = (stored: StoredDeployment): DeploymentInfo => describeDeployment(stored, options);
  router
    .on("POST /flotilla/v1/deployments/:name/:id/prepare", async (call) => {
      const body = checked(PreparationSchema, await readJson(call.request));
      const stored = await deployer.prepare(nameOf(call), idOf(call), body, call.caller);
      sendJson(call.response, 200, info(stored));
    })
    .on("PUT /flotilla/v1/deployments/:name/:id", async (call) => {
      const body = checked(SubmissionSchema, await readJson(call.request));
      const { stored, program } = await deployer.submit(
        nameOf(call),
        idOf(call),
        body,
        call.caller,
      );
      sendJson(call.response, 200, { deployment: info(stored), plan: program.plan });
    })
    .on("POST /flotilla/v1/deployments/:name/:id/start", async (call) => {
      sendJson(call.response, 200, info(await deployer.start(nameOf(call), idOf(call))));
    })
    .on("POST /flotilla/v1/deployments/:name/:id/cancel", async (call) => {
      const { project, id } = await deployer.cancel(nameOf(call), idOf(call));
      // A rollback with data ends only once it has started the containers again.
      const hasEnded = (): boolean => !isActiveDeployment(deployments.get(project, id).record);
      await waitUntil(view, limited(call.signal, LONG_POLL_MS), hasEnded).catch(() => undefined);
      sendJson(call.response, 200, info(deployments.get(project, id)));
    })
    .on("POST /flotilla/v1/deployments/:name/destroy", async (call) => {
      const { units, accept = [] } = checked(DestroySchema, await readJson(call.request));
      await view.refresh();
      const command = { caller: call.caller, signal: call.signal, accept };
      const gone = await deployRemovals(nameOf(call), units, command, { ...options, deployer });
      sendJson(call.response, 200, gone);
    })
    .on("POST /flotilla/v1/projects/:name/rollback", async (call) => {
      const { accept = [], ...body } = checked(RollbackSchema, await readJson(call.request));
      const request = { action: "rollback", ...body } as const;
      const submitted = await deployer.submit(
        nameOf(call),
        randomUUID(),
        { request, accept },
        call.caller,
      );
      await untilWritten(submitted, call.signal, options);
      sendJson(call.response, 200, asRollback(submitted));
    });
}

/** Adds the routes that list, read and follow deployments. */
function progressRoutes(router: Router, options: RouteOptions): void {
  const { view, deployments } = options;
  router
    .on(
      "GET /flotilla/v1/deployments/:name",
      (call) => {
        const kept = deployments.list(nameOf(call));
        const described = kept.map((stored) => describeDeployment(stored, { view }));
        sendJson(call.response, 200, described);
      },
      MANAGER,
    )
    .on(
      "GET /flotilla/v1/deployments/:name/:id",
      async (call) => {
        const stored = await find(call, options);
        sendJson(call.response, 200, describeDeployment(stored, options));
      },
      MANAGER,
    )
    .on(
      "GET /flotilla/v1/deployments/:name/:id/progress",
      async (call) => {
        const stored = await find(call, options);
        await streamProgress(call, stored, options);
      },
      MANAGER,
    );
}

/** Adds the routes with which a client waits for another deployment of its project. */
function queueRoutes(router: Router, options: RouteOptions): void {
  const { deployments } = options;
  router
    .on("PUT /flotilla/v1/deployments/:name/:id/turn", async (call) => {
      const { ageMs } = checked(TurnSchema, await readJson(call.request));
      sendJson(call.response, 200, await awaitTurn(call, ageMs, options));
    })
    .on("DELETE /flotilla/v1/deployments/:name/:id/turn", async (call) => {
      await deployments.queue.leave(nameOf(call), idOf(call));
      sendJson(call.response, 200, null);
    });
}

function idOf({ parameters: { id = "" } }: Pick<Call, "parameters">): string {
  if (/^[A-Za-z0-9-]{8,64}$/.test(id)) return id;
  throw new NodeError("bad-request", `invalid deployment ID ${JSON.stringify(id)}`, {
    hint: 'use 8 to 64 letters, digits and "-", such as a UUID',
  });
}

/** Takes or renews a place in the queue. A renewal responds once it is next, or after a few seconds. */
async function awaitTurn(call: Call, ageMs: number, options: RouteOptions): Promise<Turn> {
  const { view, deployments } = options;
  const project = nameOf(call);
  const id = idOf(call);
  await view.refresh();
  if (deployments.find(project, id) !== undefined) return { isNext: true, ahead: 0 };

  const isRenewal = deployments.queue.list(project).includes(id);
  await deployments.queue.join(project, id, ageMs);

  const turn = (): Turn => {
    const ahead = Math.max(0, deployments.queue.list(project).indexOf(id));
    const other = deployments.list(project).find(({ record }) => isActiveDeployment(record));
    if (other === undefined) return { isNext: ahead === 0, ahead };
    const { action, author, at } = other.record;
    return { isNext: false, ahead, active: { id: other.id, action, author, at } };
  };
  const signal = limited(call.signal, LONG_POLL_MS);
  if (isRenewal) await waitUntil(view, signal, () => turn().isNext).catch(() => undefined);
  return turn();
}

/**
 * Returns the deployment that a request names, even if another manager has only just accepted it.
 */
async function find(call: Call, { view, deployments }: RouteOptions): Promise<StoredDeployment> {
  const project = nameOf(call);
  const id = idOf(call);
  if (deployments.find(project, id) === undefined) await view.refresh();
  return deployments.get(project, id);
}
