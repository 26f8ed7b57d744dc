import { pipeline } from "node:stream/promises";
import type { ContainerRoutes } from "@flotilla/client";
import { watchPeer } from "@flotilla/client/internal";
import { ContainerError, packContainerPath, unpackToContainer } from "@flotilla/container";
import { messageOf, sleep } from "@flotilla/internal";
import { chunksOf, freeingChunks, writeChunk } from "@flotilla/internal/node";
import { type LocalSupervisor, type ServiceControl, SupervisorError } from "@flotilla/supervisor";
import { parseSignal } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { readInput } from "../../../api/exec/exec-request.js";
import { sendJson } from "../../../api/http-errors.js";
import { bodyOf, streamJob } from "../../../api/job-stream.js";
import { letClientClose } from "../../../api/lingering-close.js";
import type { Peers } from "../../../api/peers.js";
import type { ResponseOf } from "../../../api/responses.js";
import {
  type Call,
  type Handler,
  type PeerRoute,
  type Router,
  readJson,
} from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { describeProcesses } from "../processes.js";
import type { Attachments } from "./attach.js";
import { type ContainerRoutesOptions, machineOf } from "./container-routes.js";
import { connectToPort } from "./port-connection.js";

/** The parts that the routes for a container's processes and files depend on. */
export interface ControlRoutesOptions extends Pick<ContainerRoutesOptions, "view" | "models"> {
  readonly machineId: string;
  readonly peers: Peers;
  readonly supervisor: Pick<LocalSupervisor, "control" | "peek" | "stop">;
  readonly attachments: Attachments;
  readonly inEngine: boolean;
}

/** A stopped container's machine may first have to fetch its image. */
const MOUNT_MS = 600_000;
/** How long a copy waits for a container that is starting or stopping. */
const SETTLE_MS = 30_000;
const POLL_MS = 20;
/** Well below the 5 s that another machine waits for the response. */
const KILL_POLLS = 100;

const Signal = v.strictObject({
  signal: v.pipe(
    v.string(),
    v.check((name) => parseSignal(name) === name, "signal: expected a name such as SIGHUP"),
  ),
});
const StopTimeout = v.strictObject({
  timeoutMs: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 31 - 1)),
});

/** Adds the routes for a container's processes and files, on whichever machine has it. */
export function controlRoutes(router: Router, options: ControlRoutesOptions): void {
  const { supervisor, attachments } = options;
  function on<R extends keyof ContainerRoutes>(route: R, here: Handler<ResponseOf<R>>): void {
    const local = route.replace("/v1/", "/v1/local/") as PeerRoute;
    router.on(local, here as Handler).on(route, (call) => {
      const { name } = unitName(call.parameters);
      const machine = machineOf(name, call.query.get("machine") ?? undefined, options);
      return machine === options.machineId
        ? here(call)
        : relay(call as Call, local, machine, options);
    });
  }

  on("GET /flotilla/v1/units/:name/archive", (call) =>
    withContainer(call, options, async (source) => {
      const { response, query } = call;
      letClientClose(response);
      const follow = query.get("follow") === "true";
      for await (const chunk of packContainerPath({ ...source, follow, reusesMemory: true })) {
        // Until the first chunk, an error still gets its status.
        if (!response.headersSent) response.writeHead(200, { "content-type": "application/x-tar" });
        await writeChunk(response, chunk);
      }
    }).then(() => void call.response.end()),
  );
  on("PUT /flotilla/v1/units/:name/archive", (call) =>
    streamJob(call.response, async () => {
      const rename = call.query.get("rename") === "true";
      await withContainer(call, options, (to) =>
        unpackToContainer(freeingChunks(chunksOf(call.request)), { ...to, rename }),
      );
      return null;
    }),
  );
  on("POST /flotilla/v1/units/:name/port", (call) => connectToPort(call, supervisor));
  on("GET /flotilla/v1/units/:name/processes", async (call) => {
    refuseEngine("top", options);
    const pids = await controlOf(call, options).pids();
    const mainPid = supervisor.peek?.(unitName(call.parameters).name)?.mainPid ?? 0;
    sendJson(call.response, 200, await describeProcesses(pids, mainPid));
  });
  on("POST /flotilla/v1/units/:name/signal", async (call) => {
    const { signal } = checked(Signal, await readJson(call.request));
    const { name } = unitName(call.parameters);
    const pid = supervisor.peek?.(name)?.mainPid;
    if (!(await controlOf(call, options).signal(signal))) {
      throw new NodeError("not-launched", `unit ${name} is not running`);
    }
    if (signal === "SIGKILL") {
      // A stop that came before the exit would be recorded as its cause.
      for (let polls = 0; polls < KILL_POLLS && supervisor.peek?.(name)?.mainPid === pid; polls++) {
        await sleep(POLL_MS, call.signal);
      }
      // As in Docker, the restart policy does not apply to a container that was killed on request.
      await supervisor.stop(name);
    }
    sendJson(call.response, 200, null);
  });
  on("PUT /flotilla/v1/units/:name/stop-timeout", async (call) => {
    const { timeoutMs } = checked(StopTimeout, await readJson(call.request));
    controlOf(call, options).setStopTimeout(timeoutMs);
    sendJson(call.response, 200, null);
  });
  on("POST /flotilla/v1/units/:name/input", (call) =>
    streamJob(call.response, async () => {
      const input = await readInput(call.request);
      await attachments.feed(unitName(call.parameters).name, input);
      return null;
    }),
  );
}

/** Passes a request to the container's machine, and its response back. */
async function relay(
  { request, response, parameters, query, signal }: Call,
  local: PeerRoute,
  machine: string,
  { peers }: ControlRoutesOptions,
): Promise<void> {
  const name = encodeURIComponent(unitName(parameters).name);
  const route = `${local.replace(":name", () => name)}?${query}` as PeerRoute;
  const isJson = /\/(signal|stop-timeout)$/.test(local);
  const answer = await peers.open(machine, {
    route,
    signal,
    ...(local.endsWith("/archive") && { timeoutMs: MOUNT_MS }),
    ...(isJson && { body: await readJson(request) }),
    ...(!isJson && request.method !== "GET" && { upload: bodyOf(request) }),
  });
  for (const { socket } of [request, answer]) watchPeer(socket);
  letClientClose(response);
  response.writeHead(200, { "content-type": answer.headers["content-type"] }).flushHeaders();
  await pipeline(answer, response);
}

function controlOf({ parameters }: Call, { supervisor }: ControlRoutesOptions): ServiceControl {
  const { name } = unitName(parameters);
  const control = supervisor.control?.(name);
  if (control !== undefined) return control;
  throw new NodeError("not-launched", `unit ${name} is not loaded on its machine yet`, {
    hint: `flotilla status ${name}`,
  });
}

function refuseEngine(verb: string, { inEngine }: ControlRoutesOptions): void {
  if (!inEngine) return;
  throw new NodeError("bad-request", "the container runs in a Docker Engine", {
    hint: `use docker ${verb} on its machine`,
  });
}

async function withContainer(
  call: Call,
  options: ControlRoutesOptions,
  work: (place: { pid: number; path: string; signal: AbortSignal }) => Promise<void>,
): Promise<void> {
  refuseEngine("cp", options);
  const { signal } = call;
  const path = call.query.get("path") ?? "";
  if (path === "" || path.includes("\0")) {
    throw new NodeError("bad-request", "path: expected a path in the container");
  }
  for (const deadline = performance.now() + SETTLE_MS; ; await sleep(POLL_MS, signal)) {
    signal.throwIfAborted();
    try {
      const control = controlOf(call, options);
      return await control.withContainer(signal, (pid) => work({ pid, path, signal }));
    } catch (error) {
      const isChanging = SupervisorError.is(error) && error.code === "conflict";
      if (isChanging && performance.now() < deadline) continue;
      if (NodeError.is(error)) throw error;
      const isMissing = ContainerError.is(error) && error.code === "no-path";
      const { hint } = error as { hint?: string };
      throw new NodeError(isMissing ? "not-found" : "bad-request", messageOf(error), {
        cause: error,
        ...(hint && { hint }),
      });
    }
  }
}
