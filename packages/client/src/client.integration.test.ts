import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { HttpResponse, http } from "msw";
import { setupServer } from "msw/node";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Client, createClient } from "./client.js";
import { parseEndpoint } from "./endpoint.js";
import { ClientError } from "./errors.js";

const server = setupServer();
beforeAll(() => server.listen({ onUnhandledFrame: "error" }));
afterEach(() => server.resetHandlers());
afterAll(() => server.close());

const client = (endpoints: string): Client => createClient({ endpoints: endpoints.split(",") });

async function failure(work: Promise<unknown>): Promise<ClientError> {
  const error = await work.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  if (ClientError.is(error)) return error;
  throw new Error(`expected a ClientError, got ${String(error)}`);
}

it("goes on to the next endpoint when one cannot be reached", async () => {
  server.use(
    http.get("http://127.0.0.1:7001/flotilla/v1/units", () => HttpResponse.error()),
    http.get("http://127.0.0.1:7002/flotilla/v1/units", () => HttpResponse.json([])),
  );
  expect(await client("http://127.0.0.1:7001,http://127.0.0.1:7002").units()).toEqual([]);
});

it("goes on to the next endpoint when a worker refuses a request that needs a manager", async () => {
  const [worker, manager, down] = [7001, 7002, 7003].map((port) => `http://127.0.0.1:${port}`);
  const error = { code: "needs-manager", message: "this machine is a worker", hint: "ask n2" };
  const deleted: string[] = [];
  server.use(
    http.all(`${down}/*`, () => HttpResponse.error()),
    http.get("*/health", () => HttpResponse.json({ status: "ok" })),
    http.delete(`${worker}/*`, () => HttpResponse.json({ error }, { status: 403 })),
    http.delete(`${manager}/flotilla/v1/units/:name`, ({ params }) => {
      deleted.push(String(params["name"]));
      return new HttpResponse(null, { status: 204 });
    }),
  );
  await client(`${worker},${manager}`).destroy("a.service");
  expect(deleted).toEqual(["a.service"]);
  expect(await failure(client(`${down},${worker}`).destroy("a.service"))).toMatchObject({
    ...error,
    details: [expect.stringContaining(down!)],
  });
});

it("leaves a node that takes connections and says nothing, and asks it last from then on", async () => {
  server.close();
  onTestFinished(() => server.listen({ onUnhandledFrame: "error" }));
  let connections = 0;
  const hangs = createServer(() => void connections++).listen(0, "127.0.0.1");
  const healthy = createHttpServer((_, response) => void response.end("[]")).listen(0, "127.0.0.1");
  onTestFinished(() => void hangs.close());
  onTestFinished(() => void healthy.close());
  await Promise.all([once(hangs, "listening"), once(healthy, "listening")]);
  const endpoints = [hangs, healthy].map(
    (each) => `http://127.0.0.1:${(each.address() as AddressInfo).port}`,
  );
  const cluster = createClient({ endpoints, timeoutMs: 3_600_000 });
  expect(await cluster.units()).toEqual([]);
  const asked = connections;
  expect(await cluster.machines()).toEqual([]);
  expect(connections).toBe(asked);
  // A change does not have to be the second request.
  const change = createClient({ endpoints, timeoutMs: 3_600_000 });
  await change.destroy("a.service");
});

it("waits for a node that is slow and alive, and asks no other meanwhile", async () => {
  server.close();
  onTestFinished(() => server.listen({ onUnhandledFrame: "error" }));
  let others = 0;
  const slow = createHttpServer(({ url }, response) => {
    if (url === "/health") response.end("{}");
    else setTimeout(() => response.end("[1]"), 3_000);
  }).listen(0, "127.0.0.1");
  const other = createServer(() => void others++).listen(0, "127.0.0.1");
  onTestFinished(() => void slow.close());
  onTestFinished(() => void other.close());
  await Promise.all([once(slow, "listening"), once(other, "listening")]);
  const endpoints = [slow, other].map(
    (each) => `http://127.0.0.1:${(each.address() as AddressInfo).port}`,
  );
  expect(await createClient({ endpoints }).units()).toEqual([1]);
  expect(others).toBe(0);
});

it("does not ask another node when one answered with an error", async () => {
  let asked = 0;
  server.use(
    http.get("http://127.0.0.1:7001/health", () => HttpResponse.json({})),
    http.put("http://127.0.0.1:7001/flotilla/v1/units/a.service", () => {
      asked++;
      return HttpResponse.json(
        {
          error: {
            code: "bad-unit",
            message: "cannot be used",
            hint: "mend it",
            diagnostics: ["a.service:1:1: error: x"],
          },
        },
        { status: 400 },
      );
    }),
    http.put("http://127.0.0.1:7002/*", () => {
      asked += 100;
      return HttpResponse.json({});
    }),
  );
  const put = client("http://127.0.0.1:7001,http://127.0.0.1:7002").put("a.service", {
    content: "x",
    desired: "launched",
  });
  const error = await failure(put);
  expect(error).toMatchObject({
    code: "bad-unit",
    message: "cannot be used",
    hint: "mend it",
    details: ["a.service:1:1: error: x"],
    status: 400,
  });
  expect(asked).toBe(1);
});

it("names every endpoint it tried", async () => {
  server.use(http.get("http://127.0.0.1:700*", () => HttpResponse.error()));
  const error = await failure(client("http://127.0.0.1:7001,http://127.0.0.1:7002").machines());
  expect(error.code).toBe("unreachable");
  expect(error.details.map((detail) => detail.slice(0, 21))).toEqual([
    "http://127.0.0.1:7001",
    "http://127.0.0.1:7002",
  ]);
});

it("reads a journal line by line, wherever the chunks break", async () => {
  const lines = [1, 2, 3].map((cursor) => JSON.stringify({ cursor, message: "ä" }));
  const bytes = new TextEncoder().encode(`${lines.join("\n")}\n`);
  server.use(
    http.get("http://127.0.0.1:7001/flotilla/v1/units/a.service/journal", ({ request }) => {
      expect(new URL(request.url).search).toBe("?lines=3&follow=false");
      const stream = new ReadableStream({
        start(controller) {
          for (let i = 0; i < bytes.length; i += 7) controller.enqueue(bytes.slice(i, i + 7));
          controller.close();
        },
      });
      return new HttpResponse(stream);
    }),
  );
  const seen: number[] = [];
  for await (const line of client("http://127.0.0.1:7001").journal("a.service", {
    lines: 3,
    follow: false,
  })) {
    expect(line.message).toBe("ä");
    seen.push(line.cursor);
  }
  expect(seen).toEqual([1, 2, 3]);
});

it.each([
  ["https", (socket: Socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"), /try http:/],
  ["http", (socket: Socket) => socket.once("data", () => socket.end()), /try https:/],
])("tells who speaks %s to a port that does not", async (scheme, answer, hint) => {
  server.close();
  onTestFinished(() => server.listen({ onUnhandledFrame: "error" }));
  const other = createServer(answer).listen(0, "127.0.0.1");
  onTestFinished(() => void other.close());
  await once(other, "listening");
  const { port } = other.address() as AddressInfo;
  const error = await failure(client(`${scheme}://127.0.0.1:${port}`).units());
  expect(error).toMatchObject({ code: "unreachable", hint: expect.stringMatching(hint) });
  expect(error.details.join()).not.toContain("SSL routines");
});

it("refuses what is no endpoint", () => {
  for (const text of ["localhost", "http://localhost", "ftp://a:1", "unix://a", ""]) {
    expect(() => parseEndpoint(text)).toThrow(/is not a valid endpoint/);
  }
});
