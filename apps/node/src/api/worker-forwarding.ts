import { once } from "node:events";
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import type { ApiTls } from "../config/api-access.js";
import { messageOf, NodeError } from "../errors.js";
import { limited } from "../limited.js";
import type { ClusterView } from "../state/cluster-view.js";
import { expectMachine, liveManagers, type Manager, managerHint } from "./auth/managers.js";
import type { Call, Interceptor } from "./router.js";

/** How long a manager may take to accept a connection, in milliseconds. */
const CONNECT_MS = 3_000;
/** These describe the machine that is asked. */
const ALWAYS_LOCAL = /^\/(metrics|flotilla\/v1\/cluster)$/;
/** These change no cluster state, although they are not GET requests. */
const WITHOUT_WRITES = /^\/flotilla\/v1\/(plan|units\/[^/]+\/(exec|restart))$/;

/** Options of {@link workerForwarding}. */
export interface WorkerForwardingOptions {
  readonly view: ClusterView;
  readonly tls: () => ApiTls | undefined;
}

/**
 * Handles the public API of a worker. A request with a bearer token goes to a manager under that
 * token and without the worker's certificate, so the worker gains no privilege. Without a token,
 * the worker answers what it can itself and refuses the rest.
 */
export function workerForwarding(options: WorkerForwardingOptions): Interceptor {
  return async (call, { path, needsManager }) => {
    const { method, headers } = call.request;
    if (ALWAYS_LOCAL.test(path)) return false;
    if (/^Bearer /i.test(headers.authorization ?? "")) {
      await forward(call, options);
      return true;
    }
    if (!needsManager && (method === "GET" || WITHOUT_WRITES.test(path))) return false;
    throw new NodeError(
      "needs-manager",
      "this machine is a worker, and the request needs a manager",
      {
        hint: managerHint(options.view),
      },
    );
  };
}

async function forward(call: Call, options: WorkerForwardingOptions): Promise<void> {
  const { request, response, signal } = call;
  const upstream = await connectToManager(call, options);
  // Both directions stream at once: exec and uploads send their body after the response has begun.
  upstream.flushHeaders();
  request.pipe(upstream);
  const [answer] = (await once(upstream, "response", { signal }).catch((error: unknown) => {
    throw new NodeError("machine-unreachable", `the manager did not answer: ${messageOf(error)}`, {
      hint: "the request may have been carried out: check before you repeat it",
    });
  })) as [IncomingMessage];
  response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers)).flushHeaders();
  await pipeline(answer, response);
}

async function connectToManager(
  call: Call,
  options: WorkerForwardingOptions,
): Promise<ClientRequest> {
  const failures: string[] = [];
  for (const manager of liveManagers(options.view)) {
    const upstream = openRequest(call, manager, options.tls()?.ca);
    try {
      const waiting = { signal: limited(call.signal, CONNECT_MS) };
      const [socket] = (await once(upstream, "socket", waiting)) as [Socket];
      await once(socket, "secureConnect", waiting);
      return upstream;
    } catch (error) {
      upstream.destroy();
      failures.push(`${manager.name}: ${messageOf(error)}`);
    }
  }
  throw new NodeError("machine-unreachable", "cannot forward the request: no manager answers", {
    hint: "flotilla doctor checks all machines",
    diagnostics: failures,
  });
}

function openRequest({ request, signal }: Call, manager: Manager, ca?: string): ClientRequest {
  const { pathname, search } = new URL(request.url ?? "/", "http://node");
  return httpsRequest(manager.api, {
    method: request.method,
    path: pathname + search,
    headers: endToEnd(request.headers),
    agent: false,
    ca,
    checkServerIdentity: expectMachine(manager.id),
    signal,
  }).on("error", () => {});
}

function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  // This machine has compared Origin with its own Host already.
  const {
    host: _host,
    origin: _origin,
    connection: _connection,
    "keep-alive": _keepAlive,
    ...rest
  } = headers;
  return rest;
}
