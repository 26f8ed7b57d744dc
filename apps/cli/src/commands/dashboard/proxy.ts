import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { ClientError, type Connection } from "@flotilla/client";
import { API_PREFIX } from "@flotilla/client/internal";
import { type ExecCall, serveDashboard, serveShell } from "@flotilla/dashboard";
import { BODY_BYTES_MAX } from "@flotilla/internal";

/** A loopback server that serves the dashboard and forwards its API calls with the CLI's credentials. */
export interface DashboardProxy extends AsyncDisposable {
  /** Logs in for as long as the proxy runs. */
  readonly url: string;
  /** Logs in once. Other users of the computer can read it in the browser's command line. */
  readonly oneTimeUrl: string;
}

const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\]):\d+$/;
const CONNECTIONS_MAX = 256;
const CHANGE_TIMEOUT_MS = 200_000;

/** Starts the proxy on 127.0.0.1. Port 0 chooses a free port. */
export async function startProxy(connection: Connection, port: number): Promise<DashboardProxy> {
  const key = randomBytes(32).toString("base64url");
  const loginPath = `/ui/#token=${key}`;
  const oneTimePath = `/login/${randomBytes(16).toString("base64url")}`;
  let isOneTimePathUsed = false;

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    checkSender(request);
    const path = request.url ?? "/";
    if (!isOneTimePathUsed && matches(path, oneTimePath)) {
      isOneTimePathUsed = true;
      response.writeHead(302, { location: loginPath, "cache-control": "no-store" }).end();
    } else if (!path.startsWith(`${API_PREFIX}/`)) {
      // The CLI's own copy: a page from the cluster would run with this user's credentials.
      await serveDashboard(request, response);
    } else if (matches(request.headers.authorization ?? "", `Bearer ${key}`)) {
      await forward(connection, request, response);
    } else {
      throw invalidLogin();
    }
  }

  async function openExec({ token, ...request }: ExecCall): Promise<IncomingMessage> {
    if (!matches(token, key)) throw invalidLogin();
    return await connection.open({ method: "POST", ...request });
  }

  const server = createServer((request, response) => {
    handle(request, response).catch((error: unknown) => sendError(response, error));
  });
  // The server forgets a connection that it has upgraded.
  const shells = new Set<Duplex>();
  server.on("upgrade", (request, socket, head) => {
    if (!LOOPBACK_HOST.test(request.headers.host ?? "")) return void socket.destroy();
    shells.add(socket);
    socket.once("close", () => shells.delete(socket));
    serveShell(request, socket, head, openExec).catch(() => socket.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(port, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: origin + loginPath,
    oneTimeUrl: origin + oneTimePath,
    async [Symbol.asyncDispose](): Promise<void> {
      for (const socket of shells) socket.destroy();
      server.close().closeAllConnections();
      await once(server, "close");
    },
  };
}

/** Refuses other sites: by their host name after DNS rebinding, and otherwise by their origin. */
function checkSender({ headers: { host = "", origin } }: IncomingMessage): void {
  if (LOOPBACK_HOST.test(host) && (origin === undefined || origin === `http://${host}`)) return;
  throw new ClientError("forbidden-origin", "requests from other sites are refused", {
    status: 403,
    hint: "open the link from flotilla dashboard",
  });
}

function invalidLogin(): ClientError {
  return new ClientError("unauthenticated", "this login is not valid", {
    status: 401,
    hint: "open the link from flotilla dashboard",
  });
}

function matches(given: string, secret: string): boolean {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(given), digest(secret));
}

async function forward(
  connection: Connection,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const closed = new AbortController();
  response.once("close", () => closed.abort());
  const answer = await connection.open({
    method: request.method ?? "GET",
    path: request.url ?? "/",
    body: await readBody(request),
    // A restart answers only when the unit has stopped and started.
    timeoutMs: request.method === "GET" ? undefined : CHANGE_TIMEOUT_MS,
    signal: closed.signal,
  });
  response.writeHead(answer.statusCode ?? 502, {
    // Never a type that a browser would run as a page.
    "content-type": answer.headers["content-type"]?.startsWith("application/json")
      ? "application/json"
      : "application/octet-stream",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  });
  response.flushHeaders();
  await pipeline(answer, response);
}

async function readBody(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > BODY_BYTES_MAX) {
      throw new ClientError("bad-request", "the body is larger than 4 MiB", { status: 400 });
    }
    chunks.push(chunk);
  }
  try {
    return size === 0 ? undefined : JSON.parse(Buffer.concat(chunks).toString("utf8"));
  } catch {
    throw new ClientError("bad-request", "the body is not JSON", { status: 400 });
  }
}

function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const known = ClientError.is(error) ? error : new ClientError("internal", String(error));
  const { code, message, hint, details, consequences, status = 502 } = known;
  const body = { error: { code, message, hint, diagnostics: details, consequences } };
  response.writeHead(status, { "content-type": "application/json" });
  response.end(JSON.stringify(body));
}
