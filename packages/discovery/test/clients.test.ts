import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import * as grpc from "@grpc/grpc-js";
import { request } from "undici";
import { describe, expect, it, onTestFinished } from "vitest";
import { registerGrpcResolver } from "../src/clients/grpc.js";
import { createServiceDispatcher } from "../src/clients/undici.js";
import { register } from "../src/index.js";
import { MemoryStore } from "../src/testing/index.js";

const WAIT = { timeout: 30_000, interval: 10 };

async function announce(store, id, port, more = {}) {
  const registration = await register(store, {
    service: "web",
    id,
    host: "127.0.0.1",
    port,
    ...more,
  });
  onTestFinished(() => registration.deregister());
  return registration;
}

/** Makes calls one after the other, and counts the answers. */
async function tally(count, call) {
  const counts = {};
  for (let i = 0; i < count; i++) {
    const answer = await call();
    counts[answer] = (counts[answer] ?? 0) + 1;
  }
  return counts;
}

describe("the dispatcher for undici", () => {
  async function backend(store, id, more) {
    const server = createServer(async (incoming, response) => {
      const body = await text(incoming);
      if (incoming.url === "/reset") return incoming.socket.destroy();
      response.end(incoming.url === "/echo" ? `${incoming.headers.host} ${body}` : id);
    });
    let requests = 0;
    server.on("request", () => requests++);
    await once(server.listen(0, "127.0.0.1"), "listening");
    const stop = () => server.close().closeAllConnections();
    onTestFinished(stop);
    const { port } = server.address();
    return { stop, port, requests: () => requests, entry: await announce(store, id, port, more) };
  }

  function setUp() {
    const store = new MemoryStore();
    const dispatcher = createServiceDispatcher(store);
    onTestFinished(() => dispatcher.destroy());
    const get = async (url = "http://web.flotilla.internal/") =>
      (await request(url, { dispatcher })).body.text();
    return { store, dispatcher, get };
  }

  it("balances requests by priority and weight, and follows changes", async () => {
    const { store, get } = setUp();
    const a = await backend(store, "a", { weight: 30 });
    const b = await backend(store, "b", { weight: 10 });
    await backend(store, "standby", { priority: 20 });
    expect(await tally(8, get)).toEqual({ a: 6, b: 2 });
    await a.entry.deregister();
    await expect.poll(() => tally(4, get), WAIT).toEqual({ b: 4 });
    await b.entry.deregister();
    await expect.poll(() => get(), WAIT).toBe("standby");
    store.available = false;
    expect(await tally(2, get)).toEqual({ standby: 2 });
  });

  it("sends a streamed POST elsewhere if it cannot connect, but never sends one twice", async () => {
    const { store, dispatcher } = setUp();
    // The server holds this port on 127.0.0.1 only, so 127.0.0.2 refuses the connection.
    const dead = await backend(store, "a");
    await announce(store, "a", dead.port, { host: "127.0.0.2" });
    const [b, c] = [await backend(store, "b"), await backend(store, "c")];
    const post = (path) => {
      const options = { method: "POST", body: new Blob(["order"]).stream(), duplex: "half" };
      return fetch(`http://web.flotilla.internal${path}`, { ...options, dispatcher });
    };
    expect(await (await post("/echo")).text()).toBe("web.flotilla.internal order");
    await expect(post("/reset")).rejects.toThrow("fetch failed");
    expect([dead.requests(), b.requests() + c.requests()]).toEqual([0, 2]);
  });

  it("names a service without endpoints, passes other hosts on, and closes", async () => {
    const { store, dispatcher, get } = setUp();
    await expect(get()).rejects.toMatchObject({ code: "no-endpoint" });
    await expect(fetch("http://db.flotilla.local", { dispatcher })).rejects.toMatchObject({
      cause: { message: 'No endpoint of "db" is registered.' },
    });
    const { port } = await backend(store, "a");
    expect(await get(`http://127.0.0.1:${port}/`)).toBe("a");
    await dispatcher
      .compose((dispatch) => (options, handler) => dispatch(options, handler))
      .close();
    await expect(get()).rejects.toMatchObject({ code: "UND_ERR_CLOSED" });
  });
});

describe("the resolver for grpc-js", () => {
  const codec = { write: (value) => Buffer.from(value), read: String };

  async function backend(store, id) {
    const server = new grpc.Server();
    server.register("/test/Who", (_, done) => done(null, id), codec.write, codec.read, "unary");
    const port = await new Promise((resolve) => {
      server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (_, n) =>
        resolve(n),
      );
    });
    onTestFinished(() => server.forceShutdown());
    return { server, entry: await announce(store, id, port) };
  }

  function connect(store, service = "web", options = {}) {
    registerGrpcResolver(store);
    const client = new grpc.Client(`flotilla:///${service}`, grpc.credentials.createInsecure(), {
      "grpc.enable_http_proxy": 0,
      ...options,
    });
    onTestFinished(() => client.close());
    return () =>
      new Promise((resolve) => {
        client.makeUnaryRequest("/test/Who", codec.write, codec.read, "?", (error, answer) =>
          resolve(error ? error.details : answer),
        );
      });
  }

  it("spreads calls over the endpoints, and follows changes", async () => {
    const store = new MemoryStore();
    const call = connect(store);
    expect(await call()).toContain('no endpoint of "web" is registered');
    const a = await backend(store, "a");
    const b = await backend(store, "b");
    await expect.poll(() => tally(4, call), WAIT).toEqual({ a: 2, b: 2 });
    await a.entry.deregister();
    await expect.poll(() => tally(4, call), WAIT).toEqual({ b: 4 });
    const c = await backend(store, "c");
    await expect.poll(() => tally(4, call), WAIT).toEqual({ b: 2, c: 2 });
    store.available = false;
    b.server.forceShutdown();
    await expect.poll(() => tally(4, call), WAIT).toEqual({ c: 4 });
    store.available = true;
    await Promise.all([b.entry.deregister(), c.entry.deregister()]);
    await expect.poll(call, WAIT).toContain("no endpoint");
  });

  it("repeats that no endpoint is registered if the channel asks again", async () => {
    const store = new MemoryStore();
    registerGrpcResolver(store);
    const results = [];
    const listener = (result) => results.push(result.ok ? result.value.length : "failure");
    const target = { scheme: "flotilla", path: "web" };
    const resolver = grpc.experimental.createResolver(target, listener, {});
    onTestFinished(() => resolver.destroy());

    resolver.updateResolution();
    await expect.poll(() => results, WAIT).toEqual([0, "failure"]);
    resolver.updateResolution();
    await expect.poll(() => results, WAIT).toEqual([0, "failure", "failure"]);

    await announce(store, "a", 80);
    await expect.poll(() => results.at(-1), WAIT).toBe(1);
    resolver.updateResolution();
    await announce(store, "b", 81);
    await expect.poll(() => results.slice(3), WAIT).toEqual([1, 2]);
  });

  it("keeps the channel's own balancing policy, and reports a bad name", async () => {
    const store = new MemoryStore();
    await Promise.all([backend(store, "a"), backend(store, "b")]);
    const config = JSON.stringify({ loadBalancingConfig: [{ pick_first: {} }] });
    const call = connect(store, "web", { "grpc.service_config": config });
    expect([{ a: 20 }, { b: 20 }]).toContainEqual(await tally(20, call));
    expect(await connect(store, "a..b")()).toContain("is not a DNS label");
  });
});
