import { once } from "node:events";
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { HEARTBEAT_OPTION, STALE_HEADER, watchConnection } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { ApiTls } from "../config/api-access.js";
import { NodeError } from "../errors.js";
import { limited } from "../limited.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { expectMachine, liveManagers, type Manager, managerHint } from "./auth/managers.js";
import { isWorkerRead, READ_AS_HEADER } from "./auth/worker-reads.js";
import { wantsHeartbeats } from "./heartbeat.js";
import { letClientClose } from "./lingering-close.js";
import type { Call, Interceptor } from "./router.js";
import { unitName } from "./unit-routes.js";

/** How long a manager may take to accept a connection, in milliseconds. */
const CONNECT_MS = 3_000;
/** These describe the machine that is asked. */
const ALWAYS_LOCAL = /^\/(metrics|flotilla\/v1\/cluster)$/;
/** These change no cluster state, although they are not GET requests. */
const WITHOUT_WRITES = /^\/flotilla\/v1\/(plan|units\/[^/]+\/(exec|reload|restart|port))$/;
/** Only a unit's own machine answers these. */
const OF_ONE_UNIT =
  /^\/flotilla\/v1\/units\/[^/]+\/(status|journal|journal\/search|exec|reload|restart|archive|processes|port)$/;

/** Options of {@link workerForwarding}. */
export interface WorkerForwardingOptions {
  readonly view: ClusterView;
  /** Names the manager that sends this worker its records. */
  readonly feed: { readonly manager: string | undefined };
  readonly tls: () => ApiTls | undefined;
}

/** The identity under which a request is forwarded. */
interface Forwarding {
  readonly managers: readonly Manager[];
  readonly tls: Partial<ApiTls> | undefined;
  readonly headers?: IncomingHttpHeaders;
}

/**
 * Handles the public API of a worker. A request with a bearer token goes to a manager under that
 * token and without the worker's certificate, so the worker gains no privilege. Without a token,
 * reads of the cluster's state go there under the worker's certificate. The worker answers for its
 * own units, and refuses the rest.
 */
export function workerForwarding({ view, feed, tls }: WorkerForwardingOptions): Interceptor {
  return async (call, { path, needsManager }) => {
    const { request, response, caller, parameters } = call;
    // Only managers apply the rules of a project.
    const isLimited = caller.project !== undefined;
    if (ALWAYS_LOCAL.test(path) && !isLimited) return false;
    if (/^Bearer /i.test(request.headers.authorization ?? "")) {
      const ca = tls()?.ca;
      const forwarding = { managers: liveManagers(view), tls: ca === undefined ? {} : { ca } };
      await forward(call, await connectToManager(call, forwarding));
      return true;
    }
    const isRead = request.method === "GET" || WITHOUT_WRITES.test(path);
    const isElsewhere =
      view.isPartial && OF_ONE_UNIT.test(path) && !view.units.has(unitName(parameters).name);
    if (isLimited || needsManager || !isRead || isElsewhere) {
      const message = "this machine is a worker, and the request needs a manager";
      throw new NodeError("needs-manager", message, { hint: managerHint(view) });
    }
    if (!view.isPartial || !isWorkerRead(request)) return false;
    // The feed's manager is known to answer, and to have the store.
    const managers = liveManagers(view).filter(({ id }) => id === feed.manager);
    const headers = { [READ_AS_HEADER]: caller.role };
    const upstream = await connectToManager(call, { managers, tls: tls(), headers }).catch(
      () => undefined,
    );
    if (upstream !== undefined) await forward(call, upstream);
    else response.setHeader(STALE_HEADER, "partial");
    return upstream !== undefined;
  };
}

async function forward(
  { request, response, signal }: Call,
  upstream: ClientRequest,
): Promise<void> {
  // Both directions stream at once: exec and uploads send their body after the response has begun.
  upstream.flushHeaders();
  request.pipe(upstream);
  const [answer] = (await once(upstream, "response", { signal }).catch((error: unknown) => {
    throw new NodeError("machine-unreachable", `the manager did not answer: ${messageOf(error)}`, {
      reason: "connection-lost",
      hint: "the request may have been carried out: check before you repeat it",
    });
  })) as [IncomingMessage];
  letClientClose(response);
  response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers)).flushHeaders();
  await pipeline(answer, response);
}

async function connectToManager(call: Call, forwarding: Forwarding): Promise<ClientRequest> {
  const failures: string[] = [];
  for (const manager of forwarding.managers) {
    const upstream = openRequest(call, manager, forwarding);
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

function openRequest(
  { request, signal }: Call,
  manager: Manager,
  { tls, headers }: Forwarding,
): ClientRequest {
  const { pathname, search } = new URL(request.url ?? "/", "http://node");
  const connection = wantsHeartbeats(request) ? `close, ${HEARTBEAT_OPTION}` : "close";
  const upstream = httpsRequest(manager.api, {
    method: request.method,
    path: pathname + search,
    headers: { ...endToEnd(request.headers), ...headers, connection },
    agent: false,
    ...tls,
    checkServerIdentity: expectMachine(manager.id),
    signal,
  }).on("error", () => {});
  // The client gets this worker's heartbeats, so it would not notice a dead manager.
  watchConnection(upstream);
  return upstream;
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
