import { once } from "node:events";
import { get } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { serve } from "../../test/support/serve.js";
import { Authenticator } from "./auth/authenticator.js";
import { makeToken } from "./auth/tokens.js";
import { dashboardRoutes } from "./dashboard-routes.js";
import { readExecRequest } from "./exec/exec-request.js";
import { ExecResponse } from "./exec/exec-response.js";
import { Router } from "./router.js";

/** Serves an `exec` that echoes its input, or with the program `yes` floods its output. */
async function start() {
  const tokens = new Map();
  const calls = [];
  const router = new Router().on("POST /flotilla/v1/units/:name/exec", async (call) => {
    const { command, input } = await readExecRequest(call.request);
    using response = new ExecResponse(call, { hasInput: true });
    calls.push({ ...call, output: response });
    const send = (data) => response.send({ type: "output", stream: "stdout", data });
    response.begin();
    while (command.argv[0] === "yes") await send(Buffer.alloc(4_096));
    for await (const { data } of input) {
      if (String(data) === "exit") return response.end({ type: "end", code: 0 });
      await send(data);
    }
  });
  dashboardRoutes(router);
  const api = await serve(router, { authenticator: new Authenticator({ tokens }) });

  function addToken(role, project?) {
    const { id, token, hash } = makeToken(project);
    const record = { name: role, role, project, hash };
    tokens.set(id, { value: record });
    return { id, token, record };
  }
  async function open(token, { program = "cat", origin = api.url } = {}) {
    const socket = new WebSocket(`${api.url}/ui/shell`, { origin });
    onTestFinished(() => socket.terminate());
    const send = (message) => socket.send(JSON.stringify(message));
    const closed = new Promise((resolve) => socket.on("close", resolve));
    const shell = { socket, send, closed, received: "" };
    socket.on("message", (data) => {
      shell.received += data;
    });
    await once(socket, "open");
    send({ token, unit: "web@1.service", command: { argv: [program] } });
    return shell;
  }
  return { api, tokens, calls, addToken, open };
}

const typed = (text) => ({ type: "input", data: btoa(text) });

it.each(["deploy", "admin"])("runs exec for the role %s, from the page's address", async (role) => {
  const { calls, addToken, open } = await start();
  const shell = await open(addToken(role).token);
  for (const text of ["hello", "exit"]) shell.send(typed(text));
  await shell.closed;
  const lines = shell.received.trim().split(/\n+/);
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { type: "output", stream: "stdout", data: btoa("hello") },
    { type: "end", code: 0 },
  ]);
  expect(calls[0].caller.name).toBe(`token "${role}"`);
  expect(calls[0].parameters).toEqual({ name: "web@1.service" });
  expect(calls[0].request.socket.remoteAddress).toBe("127.0.0.1");
});

it("refuses readers, limited callers without a rule, and bad tokens", async () => {
  const { calls, addToken, open } = await start();
  const refusals = [
    [addToken("read").token, 403],
    [addToken("deploy", "shop").token, 403],
    [makeToken().token, 401],
    ["two\r\nlines", 400],
    [undefined, 400],
  ];
  for (const [token, status] of refusals) {
    const shell = await open(token);
    await shell.closed;
    expect(JSON.parse(shell.received)).toMatchObject({ status, message: expect.any(String) });
  }
  expect(calls).toEqual([]);
});

it.each(["http://127.0.0.1:1", "null", ""])("refuses the origin %j", async (origin) => {
  const { addToken, open } = await start();
  await expect(open(addToken("admin").token, { origin })).rejects.toThrow("403");
});

it.each(["revocation", "expiry", "closed page", "bad message"])(
  "ends the command and the socket on %s",
  async (cause) => {
    const { api, tokens, calls, addToken, open } = await start();
    const { id, token, record } = addToken("deploy");
    const shell = await open(token);
    shell.send(typed("hello"));
    await once(shell.socket, "message");
    const ended = once(calls[0].signal, "abort");

    if (cause === "expiry") record.expiresAt = Date.now();
    if (cause === "closed page") shell.socket.terminate();
    if (cause === "bad message") shell.socket.send("{");
    if (cause === "revocation" && tokens.delete(id)) api.reauthorize();
    await Promise.all([ended, shell.closed]);
    expect(shell.received).not.toContain('"end"');
  },
);

it("holds output back until the page has processed it, and still ends on revocation", async () => {
  const { api, tokens, calls, addToken, open } = await start();
  const shell = await open(addToken("deploy").token, { program: "yes" });
  const windowBytes = 128 * 1024;
  await expect.poll(() => shell.received.length).toBeGreaterThanOrEqual(windowBytes);
  // A round trip gives further output the time to arrive.
  shell.socket.ping();
  await once(shell.socket, "pong");
  expect(calls[0].output.isBlocked).toBe(true);
  expect(calls[0].output.sentBytes).toBeLessThan(4 * windowBytes);

  shell.send({ type: "processed", bytes: shell.received.length });
  await expect.poll(() => shell.received.length).toBeGreaterThanOrEqual(2 * windowBytes);
  tokens.clear();
  api.reauthorize();
  await shell.closed;
});

it("answers a request that offers HTTP/2, and leads from / to the dashboard", async () => {
  const { api, addToken } = await start();
  const authorization = `Bearer ${addToken("read").token}`;
  const headers = { authorization, connection: "Upgrade", upgrade: "h2c" };
  const [whoami] = await once(get(`${api.url}/flotilla/v1/whoami`, { headers }), "response");
  expect(whoami.resume().statusCode).toBe(200);
  const root = await fetch(api.url, { redirect: "manual" });
  expect([root.status, root.headers.get("location")]).toEqual([302, "/ui/"]);
});
