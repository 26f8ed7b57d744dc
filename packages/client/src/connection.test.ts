import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { call } from "./call.js";
import { Connection, readText, STALE_HEADER } from "./connection.js";

const GET = { method: "GET", path: "/flotilla/v1/units" };
const PUT = { method: "PUT", path: "/flotilla/v1/units/web.service", body: {} };

/** A node that answers with its state, and records the API requests that it gets. */
async function node(state: "healthy" | "isolated" | "starting") {
  const requests: string[] = [];
  const checks: string[] = [];
  const server = createServer(({ url, method = "" }, response) => {
    if (url === "/health") checks.push(method);
    if (url === "/health") return void response.writeHead(state === "healthy" ? 200 : 503).end();
    requests.push(method);
    if (state === "isolated") response.setHeader(STALE_HEADER, "old");
    if (state !== "starting") return void response.end(state);
    const error = { code: "store-unavailable", message: "not loaded yet" };
    response.writeHead(503).end(JSON.stringify({ error }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests, checks };
}

it.each([GET, PUT])("sends $method to the node that has the store", async (request) => {
  const nodes = [await node("isolated"), await node("starting"), await node("healthy")];
  const stale: unknown[] = [];
  const endpoints = nodes.map(({ url }) => url);
  const connection = new Connection({ endpoints, onStale: (each) => stale.push(each) });
  expect(await readText(await connection.open(request))).toBe("healthy");
  expect(nodes.map(({ requests }) => requests.includes("PUT"))).toEqual([
    false,
    false,
    request === PUT,
  ]);
  expect(stale).toEqual([]);
});

it("reports a stale view if no node has the store, and does not search again at once", async () => {
  const [isolated, starting] = [await node("isolated"), await node("starting")];
  const stale: unknown[] = [];
  const endpoints = [isolated.url, starting.url];
  const connection = new Connection({ endpoints, onStale: (each) => stale.push(each) });
  expect(await readText(await connection.open(GET))).toBe("isolated");
  expect(stale).toEqual([{ endpoint: isolated.url, isPartial: false }]);
  expect(await readText(await connection.open(GET))).toBe("isolated");
  expect(starting.requests.length).toBeLessThanOrEqual(1);
});

it("passes on the refusal if all nodes are starting", async () => {
  const endpoints = [(await node("starting")).url, (await node("starting")).url];
  await expect(new Connection({ endpoints }).open(GET)).rejects.toMatchObject({
    code: "store-unavailable",
    status: 503,
  });
});

it("checks a node's health once for concurrent changes, and again for a later one", async () => {
  const first = await node("healthy");
  const connection = new Connection({ endpoints: [first.url, (await node("healthy")).url] });
  const put = async () => readText(await connection.open(PUT));
  await Promise.all([put(), put(), put()]);
  await put();
  expect([first.checks.length, first.requests.length]).toEqual([2, 4]);
});

it("asks for a plan as for a read: without a health check, and of the node that has the store", async () => {
  const nodes = [await node("isolated"), await node("starting"), await node("healthy")];
  const connection = new Connection({ endpoints: nodes.map(({ url }) => url) });
  const input = { parameters: { name: "shop" }, body: { action: "down" } } as const;
  // These nodes answer with their state, which is no JSON.
  await expect(call(connection, "POST /flotilla/v1/deployments/:name/plan", input)).rejects.toThrow(
    "healthy",
  );
  expect(nodes.flatMap(({ checks }) => checks)).toEqual([]);
});

it("shares a connection among reads, never with a change, and replaces a closed one", async () => {
  const sockets: unknown[] = [];
  const seen: string[] = [];
  const server = createServer(({ method, socket }, response) => {
    if (!sockets.includes(socket)) sockets.push(socket);
    seen.push(`${method} ${sockets.indexOf(socket)}`);
    if (seen.length === 4) socket.destroy();
    else response.end("ok");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const connection = new Connection({ endpoints, keepAlive: true });
  for (const request of [GET, GET, PUT, GET]) {
    expect(await readText(await connection.open(request))).toBe("ok");
  }
  expect(seen).toEqual(["GET 0", "GET 0", "PUT 1", "GET 0", "GET 2"]);
});

it("connects for a change during the health check, and sends it only if that passes", async () => {
  const seen: string[] = [];
  const sockets: Socket[] = [];
  const server = createServer(async ({ method }, response) => {
    seen.push(`${method}`);
    while (sockets.length < 2) await once(server, "connection");
    response.writeHead(503).end();
  }).on("connection", (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const second = await node("healthy");
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`, second.url];
  await readText(await new Connection({ endpoints }).open(PUT));
  await expect.poll(() => sockets.map(({ closed }) => closed)).toEqual([true, true]);
  expect([seen, second.requests.length]).toEqual([["GET"], 1]);
});

it("lets the response be read while input is always ready", async () => {
  const server = createServer((_, response) => response.flushHeaders());
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  let sentInOneTurn: number | undefined;
  async function* following() {
    let sent = 0;
    setImmediate(() => {
      sentInOneTurn = sent;
    });
    for (; sent < 1_000; sent++) yield {};
  }
  const response = await new Connection({ endpoints }).open({ ...PUT, following: following() });
  onTestFinished(() => void response.destroy());
  await expect.poll(() => sentInOneTurn).toBeDefined();
  expect(sentInOneTurn).toBeLessThan(100);
});

it("takes a token as a file has it, and Infinity as no time limit", async () => {
  const server = createServer(({ headers }, response) => {
    setTimeout(() => response.end(headers.authorization), 20);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  for (const options of [{ token: "abc\r\n" }, { token: "abc", timeoutMs: Infinity }]) {
    const response = await new Connection({ endpoints, ...options }).open(PUT);
    expect(await readText(response)).toBe("Bearer abc");
  }
  expect(() => new Connection({ endpoints, timeoutMs: 0 })).toThrow("give Infinity");
});

it("closes the connection of a large request itself, so that its last write cannot fail", async () => {
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    request.resume().on("end", () => response.end(request.headers.connection));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const ended = once(server, "connection").then(([socket]) => once(socket, "close"));

  const connection = new Connection({ endpoints: [`http://127.0.0.1:${server.address().port}`] });
  const response = await connection.open({ ...PUT, body: { value: "x".repeat(300_000) } });
  expect(await readText(response)).toBe("keep-alive");
  await ended;
});
