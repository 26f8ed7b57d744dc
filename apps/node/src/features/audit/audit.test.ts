import { createRequire } from "node:module";
import { type AuditEntry, createClient } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { serve } from "../../../test/support/serve.js";
import type { Caller } from "../../api/auth/caller.js";
import { streamJob } from "../../api/job-stream.js";
import { Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { registryKeys } from "../../state/keys.js";
import { actionOf, laneOf } from "./classify.js";
import { AuditQueue } from "./queue.js";
import { recorder } from "./recorder.js";
import type { AuditRecord, Lane } from "./records.js";
import { auditRoutes } from "./routes.js";
import { Trail } from "./trail.js";
import { AuditWriter } from "./writer.js";

const keys = registryKeys("/flotilla/");
const never = new AbortController().signal;
const ALL = { limit: 10_000, onlyProjects: false };
const CALLERS: Record<string, Caller> = {
  admin: { kind: "user", name: 'token "admin"', role: "admin" },
  reader: { kind: "user", name: 'token "reader"', role: "read" },
  ci: { kind: "user", name: 'token "ci"', role: "deploy", project: "shop" },
};

const MACHINE = "a".repeat(32);
const NAMES = { [MACHINE]: "n3" };

let sequence = 0;
function record(lane: Lane, share: string, fields: Partial<AuditEntry> = {}): AuditRecord {
  const time = ++sequence;
  const common = { caller: share, machine: "n1", action: "x", target: "", outcome: "ok" } as const;
  return { lane, share, entry: { id: time.toString(16), time, ...common, ...fields } };
}

async function openTrail(kept?: Record<Lane, number>) {
  const store = await startStore();
  onTestFinished(() => store.stop());
  return new Trail(store.local, keys, kept);
}

/** A router with the audit routes and a few others. A token's text is its caller's name. */
async function node() {
  const trail = await openTrail();
  const queue = new AuditQueue("n1");
  const state = { createdAt: 0, hasQuorum: true, exec: Promise.resolve() };
  const writer = new AuditWriter(
    queue,
    async (records, signal) => {
      if (!state.hasQuorum) throw new Error("no leader");
      await trail.append(records, signal);
    },
    pino({ level: "silent" }),
  );
  onTestFinished(() => writer.close());
  const projectOf = (_: string, target: string) => /^(shop|blog)[-_]/.exec(target)?.[1];
  const router = new Router()
    .limit(async () => undefined)
    .observe(
      recorder({ queue, machine: "n1", isWorker: false, projectOf, nameOf: (_, id) => NAMES[id] }),
    );
  const accept = async ({ request, response }) => {
    if (request.method !== "GET") await readJson(request);
    await state.exec;
    response.end("{}");
  };
  router
    .on("GET /flotilla/v1/units", accept)
    .on("PUT /flotilla/v1/secrets/:name", accept)
    .on("PUT /flotilla/v1/alerts/:name", accept)
    .on("POST /flotilla/v1/units/:name/exec", accept)
    .on("POST /flotilla/v1/images/pull", async ({ request, response }) => {
      await readJson(request);
      await streamJob(response, () => Promise.reject(new NodeError("not-found", "hunter2")));
    })
    .mount("/fleet/v1", ({ response }) => void response.end());
  auditRoutes(router, {
    trail,
    projectOf,
    createdAt: () => state.createdAt,
    flush: () => writer.flush(),
    nameOf: (id) => id,
  });
  const check = ({ headers }): Caller => {
    const caller = CALLERS[headers.authorization?.slice("Bearer ".length)];
    if (caller === undefined) throw new NodeError("unauthenticated", "unknown token");
    return caller;
  };
  const { url } = await serve(router, { authenticator: { check } });
  const send = async (token: string, route: string, body?: unknown) => {
    const [method, path] = route.split(" ");
    const response = await fetch(url + path.replace(/^\/(?!fleet)/, "/flotilla/v1/"), {
      method,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    await response.text();
    return response.status;
  };
  const as = (token: string) => createClient({ endpoints: [url], token });
  return { state, send, as };
}

describe("requests", () => {
  it("records changes, commands and refusals without secrets, and no listings", async () => {
    const { send, as } = await node();
    await send("admin", "GET /units");
    await send("admin", "PUT /secrets/shop_db", { value: "hunter2" });
    await send("ci", "POST /units/shop-db@1.service/exec", {
      argv: ["psql", "--password=hunter2"],
      environment: { A: "hunter2" },
      user: "root",
      machine: MACHINE,
    });
    await send("ci", "POST /units/shop-db@1.service/exec", { argv: ["A=hunter2 psql"] });
    await send("admin", `PUT /alerts/${encodeURIComponent("https://localhost/hunter2")}`, {});
    await send("admin", "POST /images/pull", { reference: "localhost/a", credentials: "hunter2" });
    await send("hunter2", "GET /units");
    await send("admin", "DELETE /fleet/v1/units/a%0A.service");
    const entries = await as("admin").audit();
    expect(JSON.stringify(entries)).not.toContain("hunter2");
    expect(
      entries.map((e) => [e.caller, e.project, e.action, e.target, e.details, e.outcome]),
    ).toEqual([
      ['token "admin"', "shop", "secrets set", "shop_db", undefined, "ok"],
      [
        'token "ci"',
        "shop",
        "exec",
        "shop-db@1.service",
        "user=root machine=n3 program=psql",
        "ok",
      ],
      ['token "ci"', "shop", "exec", "shop-db@1.service", undefined, "ok"],
      ['token "admin"', undefined, "alerts set", "(hidden)", undefined, "ok"],
      ['token "admin"', undefined, "images pull", "localhost/a", undefined, "failed"],
      ["anonymous", undefined, "units get", "", undefined, "refused"],
      ['token "admin"', undefined, "fleet delete", "/units/a%0A.service", undefined, "ok"],
    ]);
    expect(entries[0]).toMatchObject({ address: "127.0.0.1", machine: "n1" });
  });

  it("shows each caller only what it may see, and filters", async () => {
    const { state, send, as } = await node();
    for (const name of ["shop_a", "blog_a", "other"])
      await send("admin", `PUT /secrets/${name}`, {});
    await send("ci", "PUT /secrets/shop_b", {});
    const targets = async (token: string, query = {}) =>
      (await as(token).audit(query)).map(({ target }) => target);
    expect(await targets("admin")).toEqual(["shop_a", "blog_a", "other", "shop_b"]);
    expect(await targets("reader")).toEqual(["shop_a", "blog_a", "shop_b"]);
    expect(await targets("ci")).toEqual(["shop_a", "shop_b"]);
    expect(await targets("admin", { project: "blog" })).toEqual(["blog_a"]);
    expect(await targets("admin", { caller: "ci" })).toEqual(["shop_b"]);
    expect(await targets("admin", { limit: 2 })).toEqual(["other", "shop_b"]);
    await expect(targets("ci", { project: "blog" })).rejects.toMatchObject({ status: 403 });
    // Another project has taken the name.
    state.createdAt = Date.now() + 1;
    expect(await targets("ci")).toEqual([]);
    expect(await targets("admin", { project: "shop" })).toContain("shop_a");
  });

  it("records a long command when it starts, and keeps entries while there is no quorum", async () => {
    const { state, send, as } = await node();
    const outcomes = async () => (await as("admin").audit()).map(({ outcome }) => outcome);
    let end = () => {};
    state.exec = new Promise((resolve) => {
      end = resolve;
    });
    const running = send("ci", "POST /units/shop-db@1.service/exec", { argv: ["sh"] });
    await expect.poll(outcomes, { timeout: 20_000 }).toEqual(["started"]);
    state.hasQuorum = false;
    end();
    expect(await running).toBe(200);
    expect(await outcomes()).toEqual(["started"]);
    state.hasQuorum = true;
    expect(await outcomes()).toEqual(["ok"]);
  });
});

describe("routes", () => {
  it("records everything but plain listings, by default", () => {
    const { paths } = createRequire(import.meta.url)("@flotilla/client/openapi.json");
    const lanes = Object.entries<object>(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { "x-role": role }]) => {
        const route = `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ":$1")}`;
        return { action: actionOf(route), isGet: method === "get", lane: laneOf(route, role) };
      }),
    );
    const actions = (isGet: boolean, wanted: Lane | undefined) =>
      lanes.filter((one) => one.isGet === isGet && one.lane === wanted).map(({ action }) => action);
    expect(actions(false, undefined).sort()).toEqual([
      "deployments homes create",
      "deployments images create",
      "deployments machines create",
      "deployments one-off",
      "deployments plan",
      "deployments prepare",
      "deployments turn delete",
      "deployments turn set",
      "docker-socket plan",
      "docker-volumes create",
      "docker-writers create",
      "own-paths check",
      "path-identity",
      "plan",
      "projects check",
      "projects resources check",
      "signatures target",
      "upload-writes create",
    ]);
    expect(actions(true, "logs")).toContain("logs");
    expect(actions(true, "changes")).toEqual(
      expect.arrayContaining([
        "volumes archive get",
        "image-archive get",
        "backup-dumps get",
        "configs get",
        "secret-key get",
        "cp from",
      ]),
    );
    expect(laneOf("POST /flotilla/v1/future", "read")).toBe("changes");
    expect(laneOf("GET /flotilla/v1/future", "deploy")).toBe("changes");
  });
});

describe("bounds", () => {
  it("removes only the oldest entries of the source that floods", async () => {
    const trail = await openTrail({ changes: 100, logs: 20, refusals: 20 });
    const many = (count: number, lane: Lane, share: string) =>
      Array.from({ length: count }, () => record(lane, share));
    const quiet = [...many(30, "changes", "quiet"), ...many(5, "logs", "quiet")];
    await trail.append(quiet, never);
    await trail.append([...many(300, "refusals", "quiet"), ...many(300, "logs", "flood")], never);
    const flood = many(1_200, "changes", "flood");
    await trail.append(flood, never);
    const kept = await trail.read(ALL, never);
    const entriesOf = (records: AuditRecord[]) => records.map(({ entry }) => entry);
    expect(kept.slice(0, 35)).toEqual(entriesOf(quiet));
    expect(kept.slice(-65)).toEqual(entriesOf(flood.slice(-65)));
    expect(kept).toHaveLength(95 + 19 + 19);
    const [since, until] = [quiet[3].entry.time, quiet[5].entry.time];
    expect(await trail.read({ ...ALL, since, until }, never)).toEqual(entriesOf(quiet.slice(3, 6)));
  });

  it("counts a flood of refusals in a few entries", () => {
    let now = 100_000;
    const queue = new AuditQueue("n1", () => now);
    for (let i = 0; i < 5_000; i++) queue.add(record("refusals", "a", { target: `${i % 1_000}` }));
    queue.add(record("refusals", "b", { target: "mine" }));
    now += 10_000;
    const batch = queue.peek(1_000);
    expect(batch).toHaveLength(32);
    expect(batch.reduce((sum, { entry }) => sum + (entry.count ?? 1), 0)).toBe(5_001);
    expect(batch.at(-1)?.entry.target).toBe("mine");
    queue.written(batch);
    expect(queue.isEmpty).toBe(true);
    queue.add(record("refusals", "b", { target: "mine" }));
    expect(queue.peek(1_000)).toEqual([]);
    expect(queue.isEmpty).toBe(false);
    now += 10_000;
    expect(queue.peek(1_000)).toMatchObject([{ entry: { id: batch.at(-1)?.entry.id, count: 2 } }]);
  });

  it("bounds the queue, and says how many entries it dropped", () => {
    const queue = new AuditQueue("n1");
    const quiet = record("changes", "quiet");
    queue.add(quiet);
    for (let i = 0; i < 7_000; i++) queue.add(record("changes", "flood"));
    const waiting = queue.peek(10_000);
    expect(waiting.length).toBeLessThanOrEqual(5_000);
    expect(waiting[0]).toBe(quiet);
    queue.written(waiting);
    expect(queue.peek(10)).toMatchObject([
      { entry: { action: "entries dropped", count: 7_001 - waiting.length } },
    ]);
  });
});

it("writes a batch in parts to a store that takes only small requests", async () => {
  await using store = await startStore({ maxRequestBytes: 2_500 });
  const trail = new Trail(store.local, keys);
  const records = Array.from({ length: 60 }, () => record("changes", "admin"));
  await trail.append(records, never);
  expect(await trail.read(ALL, never)).toEqual(records.map(({ entry }) => entry));
});
