import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type DeploymentInfo,
  isActiveDeployment,
  type ProjectRollback,
  type Turn,
} from "@flotilla/client";
import { liveManagers } from "../../api/auth/managers.js";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { filteredValue } from "../../api/response-filter.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { nameOf } from "../projects/index.js";
import { waitUntil } from "../volumes/index.js";
import { Deployer, type Submitted } from "./accept/deployer.js";
import type { DeployerOptions } from "./accept/parts.js";
import { chooseStickyHome } from "./accept/sticky-home.js";
import { describeDeployment } from "./api/progress.js";
import {
  AllowedMachinesSchema,
  HomesSchema,
  KillSchema,
  PinSchema,
  PreparationSchema,
  RequestSchema,
  RollbackSchema,
  SubmissionSchema,
  TurnSchema,
} from "./api/schemas.js";
import { type KillOptions, killContainers } from "./controller/kill.js";
import { allowedMachines } from "./plan/allowed-machines.js";
import { isWrite } from "./plan/program.js";
import { homesOfServices } from "./plan/volume-homes.js";
import type { StoredDeployment } from "./queue/deployment-log.js";
import { DEPLOYMENTS_CAPABILITY } from "./records.js";

/** Workers do not follow the records of deployments. */
const MANAGER = { manager: true };
/** The least time between two lines of progress, and the most. */
const PAUSE_MS = 20;
const KEEPALIVE_MS = 5_000;
/** Less than the 10 minutes that released clients wait for a rollback's response. */
const ROLLBACK_MS = 540_000;

/** Adds the routes that plan, submit, follow and cancel deployments. */
export function deploymentRoutes(router: Router, options: DeployerOptions & KillOptions): void {
  const { view, deployments } = options;
  const deployer = new Deployer(options);
  const info = (stored: StoredDeployment): DeploymentInfo => describeDeployment(stored, options);
  router
    .on(
      "GET /flotilla/v1/deployments/:name",
      (call) => {
        refuseOlder([view.engine?.value ?? "", ...liveManagers(view).map(({ id }) => id)], options);
        const all = deployments.list(nameOf(call)).map((one) => describeDeployment(one, { view }));
        sendJson(call.response, 200, all);
      },
      MANAGER,
    )
    .on("POST /flotilla/v1/deployments/:name/plan", async (call) => {
      const request = checked(RequestSchema, await readJson(call.request));
      sendJson(call.response, 200, await deployer.plan(nameOf(call), request, call.caller));
    })
    .on("POST /flotilla/v1/deployments/:name/homes", async (call) => {
      const request = checked(HomesSchema, await readJson(call.request));
      await view.refresh();
      sendJson(call.response, 200, homesOfServices(nameOf(call), request, options));
    })
    .on("POST /flotilla/v1/deployments/:name/machines", async (call) => {
      const request = checked(AllowedMachinesSchema, await readJson(call.request));
      await view.refresh();
      sendJson(call.response, 200, allowedMachines(nameOf(call), request, view));
    })
    .on("POST /flotilla/v1/deployments/:name/pin", async (call) => {
      const request = checked(PinSchema, await readJson(call.request));
      sendJson(call.response, 200, await chooseStickyHome(nameOf(call), request, options));
    })
    .on("POST /flotilla/v1/deployments/:name/kill", async (call) => {
      const request = checked(KillSchema, await readJson(call.request));
      sendJson(
        call.response,
        200,
        await killContainers(nameOf(call), request, call.caller, options),
      );
    })
    .on("PUT /flotilla/v1/deployments/:name/:id/turn", async (call) => {
      const { ageMs } = checked(TurnSchema, await readJson(call.request));
      sendJson(call.response, 200, await awaitTurn(call, ageMs, options));
    })
    .on("DELETE /flotilla/v1/deployments/:name/:id/turn", async (call) => {
      await deployments.queue.leave(nameOf(call), idOf(call));
      sendJson(call.response, 200, null);
    })
    .on("POST /flotilla/v1/deployments/:name/:id/prepare", async (call) => {
      const body = checked(PreparationSchema, await readJson(call.request));
      const stored = await deployer.prepare(nameOf(call), idOf(call), body, call.caller);
      sendJson(call.response, 200, info(stored));
    })
    .on("PUT /flotilla/v1/deployments/:name/:id", async (call) => {
      const body = checked(SubmissionSchema, await readJson(call.request));
      refuseOlder([view.engine?.value ?? ""], options);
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
      await waitUntil(view, limited(call.signal, KEEPALIVE_MS), hasEnded).catch(() => undefined);
      sendJson(call.response, 200, info(deployments.get(project, id)));
    })
    .on(
      "GET /flotilla/v1/deployments/:name/:id",
      async (call) => sendJson(call.response, 200, info(await find(call, options))),
      MANAGER,
    )
    .on("GET /flotilla/v1/deployments/:name/:id/progress", (call) => follow(call, options), MANAGER)
    .on("POST /flotilla/v1/projects/:name/rollback", async (call) => {
      const body = checked(RollbackSchema, await readJson(call.request));
      refuseOlder([view.engine?.value ?? ""], options);
      const request = { action: "rollback", ...body } as const;
      const submitted = await deployer.submit(nameOf(call), randomUUID(), { request }, call.caller);
      await untilWritten(submitted, call.signal, options);
      sendJson(call.response, 200, asRollback(submitted));
    });
}

function idOf({ parameters: { id = "" } }: Pick<Call, "parameters">): string {
  if (/^[A-Za-z0-9-]{8,64}$/.test(id)) return id;
  throw new NodeError("bad-request", `invalid deployment ID ${JSON.stringify(id)}`, {
    hint: 'use 8 to 64 letters, digits and "-", such as a UUID',
  });
}

/**
 * Throws if one of these machines would ignore a deployment's record. The code is `not-found`, on which
 * the CLIs up to 0.5.0 write the units themselves.
 */
function refuseOlder(machines: readonly string[], { view }: DeployerOptions): void {
  const older = machines
    .flatMap((id) => view.machines.get(id)?.value ?? [])
    .find(({ capabilities }) => !capabilities?.includes(DEPLOYMENTS_CAPABILITY));
  if (older === undefined) return;
  throw new NodeError("not-found", `the flotillad of ${older.name} cannot run deployments`, {
    hint: `update it, or send the request to ${older.name}`,
  });
}

/** Takes or renews a place in the queue. A renewal responds once it is next, or after a few seconds. */
async function awaitTurn(call: Call, ageMs: number, options: DeployerOptions): Promise<Turn> {
  const { view, deployments } = options;
  const [project, id] = [nameOf(call), idOf(call)];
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
  const signal = limited(call.signal, KEEPALIVE_MS);
  if (isRenewal) await waitUntil(view, signal, () => turn().isNext).catch(() => undefined);
  return turn();
}

/** Another manager may have accepted the deployment a moment ago. */
async function find(call: Call, { view, deployments }: DeployerOptions): Promise<StoredDeployment> {
  const [project, id] = [nameOf(call), idOf(call)];
  if (deployments.find(project, id) === undefined) await view.refresh();
  return deployments.get(project, id);
}

/** Each line has the whole state, so a slow reader only misses intermediate ones. */
async function follow(call: Call, options: DeployerOptions): Promise<void> {
  const { response, signal } = call;
  const { view, deployments } = options;
  const { project, id } = await find(call, options);
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  let last = "";
  let sentMs = 0;
  while (!signal.aborted) {
    const { revision } = view;
    const began = performance.now();
    const info = describeDeployment(deployments.get(project, id), options);
    const type = isActiveDeployment(info) ? "progress" : "done";
    const line = `${JSON.stringify({ type, result: filteredValue(response, info) })}\n`;
    if (type === "done") return void response.end(line);
    // Without its store this manager learns nothing, so the client must try another.
    if (!view.connected) return void response.end();
    if (!response.writableNeedDrain && (line !== last || began - sentMs >= KEEPALIVE_MS)) {
      response.write(line === last ? "\n" : line);
      [last, sentMs] = [line, began];
    }
    await sleep(Math.max(PAUSE_MS, 4 * (performance.now() - began)));
    const changed = waitUntil(
      view,
      limited(signal, KEEPALIVE_MS),
      () => view.revision !== revision,
    );
    await changed.catch(() => undefined);
  }
}

/** Released clients follow a rollback by its rollouts and units, so those must exist by the response. */
async function untilWritten(
  { stored: { project, id }, program }: Submitted,
  signal: AbortSignal,
  { view, deployments }: DeployerOptions,
): Promise<void> {
  const isWritten = (): boolean => {
    const { phase, tasks = [] } = deployments.find(project, id)?.record ?? {};
    const writesLeft = tasks.some(({ step }, index) =>
      program.tasks[index]?.steps.slice(step).some(isWrite),
    );
    return phase !== "running" || !writesLeft;
  };
  await waitUntil(view, limited(signal, ROLLBACK_MS), isWritten).catch(() => undefined);
  const { failure } = deployments.get(project, id).record;
  if (failure === undefined || failure.code === "rollout-failed") return;
  throw new NodeError(
    "project-conflict",
    failure.message,
    failure.hint ? { hint: failure.hint } : {},
  );
}

function asRollback({ stored: { record }, program: { plan, tasks } }: Submitted): ProjectRollback {
  const steps = tasks.flatMap((task) => task.steps);
  return {
    restores: plan.restores ?? 0,
    ...(record.revision && { revision: record.revision }),
    rollouts: steps.flatMap((step) => (step.type === "rollout" ? step.unit : [])),
    created: steps.flatMap((step) => (step.type === "put" && step.file ? step.units : [])),
    destroyed: steps.flatMap((step) => (step.type === "destroy" ? step.units : [])),
  };
}
