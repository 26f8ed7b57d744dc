import { type StoreMember, startStore } from "@flotilla/kv";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { serve } from "../../../test/support/serve.js";
import { UnplacedReasons } from "../../engine/placement/unplaced-reasons.js";
import { NodeError } from "../../errors.js";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord } from "../../state/records.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { Registry } from "../../state/writes/registry.js";
import type { ApiServer } from "../api-server.js";
import { LOCAL_CALLER } from "../auth/caller.js";
import { Router } from "../router.js";
import { UnitReader } from "../unit-info.js";
import { FLEET_PREFIXES, fleetApi } from "./fleet-api.js";

const PAGE_SIZE = 2;
const keys = registryKeys("/flotilla/");

let store: StoreMember;
let view: ClusterView;
let api: ApiServer;
/** The reason why the node is unavailable, if any. */
let unavailable: string | undefined;
/** The authorization error to return, if any. */
let refusal: NodeError | undefined;

beforeEach(async () => {
  refusal = undefined;
  unavailable = undefined;
  store = await startStore();
  onTestFinished(() => store.stop());
  view = new ClusterView({ store: store.local, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.listed).toBe(true);
  const models = new UnitModels();
  const unplaced = new UnplacedReasons(view, new ClusterPlanner(view, models));
  const handler = fleetApi({
    view,
    registry: new Registry({ store: store.local, keys, view }),
    reader: new UnitReader(view, models, unplaced),
    replacements: { whenPrepared: (_unit, _file, _signal, write) => write() },
    pageSize: PAGE_SIZE,
    unavailable: () => unavailable,
  });
  const router = new Router();
  for (const prefix of FLEET_PREFIXES) router.mount(prefix, handler);
  api = await serve(router, {
    authenticator: {
      check() {
        if (refusal !== undefined) throw refusal;
        return LOCAL_CALLER;
      },
    },
  });
});

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

/** Below `/fleet/v1/`; a body that is text goes out as it is. */
async function ask(
  method: string,
  path: string,
  body?: unknown,
  type = "application/json",
): Promise<Answer> {
  const response = await fetch(`${api.url}/fleet/v1/${path}`, {
    method,
    headers: { "content-type": type },
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  return { status: response.status, body: text === "" ? undefined : JSON.parse(text) };
}

const failure = (status: number, message: unknown): Answer => ({
  status,
  body: { error: { code: status, message } },
});
const done = (status: number): Answer => ({ status, body: undefined });

const sleeps = (seconds: number) => [
  { section: "Service", name: "ExecStart", value: `/bin/sleep ${seconds}` },
];

async function put(key: string, value: string): Promise<void> {
  const { revision } = await store.local.put(key, value);
  await view.reaches(revision);
}

function report(unit: string, machine: string, hash = "0".repeat(40)): Promise<void> {
  const state = { load: "loaded", active: "active", sub: "running", launched: true };
  const rest = { mainPid: 7, restarts: 0, changedAt: 0 };
  return put(keys.state(unit, machine), encodeRecord("state", { hash, ...state, ...rest }));
}

/** Names on each page, from the first one to the one that names no next. */
async function pages(resource: string, key: string, query = ""): Promise<string[][]> {
  const all: string[][] = [];
  let next: string | undefined = "";
  while (next !== undefined) {
    const token: string = next === "" ? "" : `&nextPageToken=${encodeURIComponent(next)}`;
    const { status, body } = await ask("GET", `${resource}?${query}${token}`);
    expect(status).toBe(200);
    const page = body as Record<string, Record<string, string>[]> & { nextPageToken?: string };
    all.push((page[resource === "state" ? "states" : resource] ?? []).map((each) => each[key]!));
    next = page.nextPageToken;
  }
  return all;
}

describe("units", () => {
  it("return 201 on create and replace, 204 on a desired state change, and can be removed", async () => {
    const made = { name: "a.service", desiredState: "launched", options: sleeps(1) };
    expect(await ask("PUT", "units/a.service", made)).toEqual(done(201));
    const shown = { ...made, currentState: "inactive" };
    expect(await ask("GET", "units/a.service")).toEqual({ status: 200, body: shown });
    expect(await ask("GET", "units")).toEqual({ status: 200, body: { units: [shown] } });

    expect(await ask("PUT", "units/a.service", { desiredState: "loaded" })).toEqual(done(204));
    const same = { desiredState: "launched", options: sleeps(1) };
    expect(await ask("PUT", "units/a.service", same)).toEqual(done(204));
    expect(await ask("PUT", "units/a.service", { options: sleeps(2) })).toEqual(done(201));
    // fleetctl start --replace waits for it before it launches the unit again.
    expect((await ask("GET", "units/a.service")).body).toEqual({
      ...shown,
      desiredState: "inactive",
      options: sleeps(2),
    });

    expect(await ask("DELETE", "units/a.service")).toEqual(done(204));
    const gone = failure(404, "unit does not exist");
    expect(await ask("GET", "units/a.service")).toEqual(gone);
    expect(await ask("DELETE", "units/a.service")).toEqual(gone);
    expect(await ask("GET", "units")).toEqual({ status: 200, body: { units: [] } });
  });

  it("report their machine and current state", async () => {
    await ask("PUT", "units/a.service", { desiredState: "launched", options: sleeps(1) });
    const hash = view.units.get("a.service")?.value.hash ?? "";
    await put(keys.schedule("a.service"), encodeRecord("schedule", { machine: "m1", reason: "" }));
    await report("a.service", "m1", hash);
    expect((await ask("GET", "units/a.service")).body).toMatchObject({
      machineID: "m1",
      currentState: "launched",
    });
  });

  it.each([
    ["no JSON", "{", 400, "the body is not JSON"],
    ["a wrong state", { desiredState: "running", options: sleeps(1) }, 400, /Invalid type/],
    ["another name", { name: "b.service", options: sleeps(1) }, 400, /differs from unit name/],
    ["options of no unit", { options: [{ section: "Service" }] }, 400, /a\.service/],
    [
      "no options",
      { desiredState: "launched" },
      409,
      "unit does not exist and options field empty",
    ],
  ])("are not created from %s", async (_, body, status, message) => {
    const wanted = typeof message === "string" ? message : expect.stringMatching(message);
    expect(await ask("PUT", "units/a.service", body)).toEqual(failure(status, wanted));
    expect(view.units.size).toBe(0);
  });

  it("are refused for an invalid name or a launched template", async () => {
    const body = { desiredState: "launched", options: sleeps(1) };
    expect((await ask("PUT", "units/a", body)).status).toBe(400);
    expect((await ask("PUT", "units/a@.service", body)).status).toBe(400);
    expect(view.units.size).toBe(0);
  });

  it("are not changed by a PUT without a desired state or a JSON content type", async () => {
    const body = { desiredState: "loaded", options: sleeps(1) };
    await ask("PUT", "units/a.service", body);
    const nothing = failure(409, "must provide DesiredState to update existing unit");
    expect(await ask("PUT", "units/a.service", {})).toEqual(nothing);
    expect(await ask("PUT", "units/a.service", { options: sleeps(1) })).toEqual(nothing);
    const other = JSON.stringify({ desiredState: "launched" });
    expect(await ask("PUT", "units/a.service", other, "text/plain")).toEqual(
      failure(415, "only acceptable Content-Type is application/json"),
    );
    const utf8 = "application/json; charset=utf-8";
    expect(await ask("PUT", "units/a.service", { desiredState: "loaded" }, utf8)).toEqual(
      done(204),
    );
    expect(view.desired.get("a.service")?.value.state).toBe("loaded");
  });
});

describe("states", () => {
  beforeEach(async () => {
    for (const [unit, machine] of ["a1", "b1", "b2"]) {
      await report(`${unit}.service`, `m${machine}`);
    }
  });

  it("are returned for one unit, or filtered by the query", async () => {
    const state = {
      name: "a.service",
      hash: "0".repeat(40),
      machineID: "m1",
      systemdLoadState: "loaded",
      systemdActiveState: "active",
      systemdSubState: "running",
    };
    expect(await ask("GET", "state/a.service")).toEqual({ status: 200, body: state });
    expect(await ask("GET", "state?unitName=a.service")).toEqual({
      status: 200,
      body: { states: [state] },
    });
    expect(await ask("GET", "state/c.service")).toEqual(failure(404, "unit state does not exist"));
    expect(await pages("state", "machineID", "unitName=b.service")).toEqual([["m1", "m2"]]);
    expect(await pages("state", "name", "machineID=m1")).toEqual([["a.service", "b.service"]]);
    expect(await pages("state", "name", "machineID=m2&unitName=a.service")).toEqual([[]]);
  });

  it("carry the hash that clients compute from the options", async () => {
    const content = "# Written by hand\n[Service]\nExecStart = /bin/sleep 1\n";
    await put(keys.unit("a.service"), encodeRecord("unit", { content, hash: "of the file" }));
    await report("a.service", "m1", "of the file");
    expect((await ask("GET", "state/a.service")).body).toMatchObject({
      // printf '[Service]\nExecStart=/bin/sleep 1\n' | sha1sum
      hash: "0291f12e379921025c603e454c0fe989ddb0f3dd",
    });
  });
});

describe("pages", () => {
  it("link to the next page until all items are returned", async () => {
    for (const n of [1, 2, 3, 4]) {
      await ask("PUT", `units/${n}.service`, { options: sleeps(n) });
      await report(`${n}.service`, "m1");
    }
    const two = [
      ["1.service", "2.service"],
      ["3.service", "4.service"],
    ];
    expect(await pages("units", "name")).toEqual(two);
    expect(await pages("state", "name", "machineID=m1")).toEqual(two);
    await ask("PUT", "units/5.service", { options: sleeps(5) });
    expect(await pages("units", "name")).toEqual([...two, ["5.service"]]);
  });

  it.each([
    ["nextPageToken=AgABAA==&nextPageToken=AgABAA==", "too many values for page token"],
    ["nextPageToken=AwABAA==", "token limit must be 2"],
    ["nextPageToken=AgAAAA==", "token page must be greater than zero"],
    ["nextPageToken=x", "invalid page token"],
  ])("are refused for %s", async (query, message) => {
    for (const resource of ["units", "state", "machines"]) {
      expect(await ask("GET", `${resource}?${query}`)).toEqual(failure(400, message));
    }
  });
});

it("refuses other methods, and does not know other paths", async () => {
  const only = (methods: string) => failure(405, `only ${methods} supported against this resource`);
  expect(await ask("POST", "units", {})).toEqual(only("GET"));
  expect(await ask("POST", "units/a.service", {})).toEqual(only("GET, PUT and DELETE"));
  expect(await ask("DELETE", "state")).toEqual(only("GET"));
  expect(await ask("PUT", "state/a.service", {})).toEqual(only("GET"));
  expect(await ask("PUT", "machines", {})).toEqual(only("GET and PATCH"));
  expect(await ask("POST", "discovery", {})).toEqual(only("GET"));
  for (const path of ["jobs", "units/", "units/a/b", "machines/m1", "units/%"]) {
    expect(await ask("GET", path)).toEqual(failure(404, ""));
  }
});

interface DiscoveryDocument {
  readonly basePath: string;
  readonly schemas: Readonly<Record<string, { readonly properties: object }>>;
  readonly resources: Readonly<
    Record<string, { readonly methods: Readonly<Record<string, Method>> }>
  >;
}

interface Method {
  readonly httpMethod: string;
  readonly path: string;
  readonly response?: { readonly $ref: string };
}

it("answers each call as its discovery document specifies", async () => {
  await ask("PUT", "units/a.service", { options: sleeps(1) });
  await report("a.service", "m1");
  const { status, body } = await ask("GET", "discovery");
  expect(status).toBe(200);
  const { basePath, schemas, resources } = body as DiscoveryDocument;
  expect(basePath).toBe("/fleet/v1/");
  const calls = Object.values(resources).flatMap(({ methods }) => Object.values(methods));
  // Removed last.
  calls.sort((a, b) => Number(a.httpMethod === "DELETE") - Number(b.httpMethod === "DELETE"));
  expect(calls).toHaveLength(7);
  for (const { httpMethod, path, response } of calls) {
    const asked = httpMethod === "PUT" ? { desiredState: "loaded" } : undefined;
    const answer = await ask(httpMethod, path.replace("{unitName}", "a.service"), asked);
    expect([path, answer.status]).toEqual([path, response === undefined ? 204 : 200]);
    const known = Object.keys(schemas[response?.$ref ?? ""]?.properties ?? {});
    expect(known).toEqual(expect.arrayContaining(Object.keys(answer.body ?? {})));
  }
});

it("answers 503 while the cluster is unavailable", async () => {
  unavailable = "no majority";
  const message = "fleet server unable to communicate with etcd: no majority";
  expect(await ask("GET", "units")).toEqual(failure(503, message));
});

it("rejects unauthenticated, unauthorized and cross-origin requests in fleet's error format", async () => {
  refusal = new NodeError("unauthenticated", "who are you?");
  expect(await ask("GET", "units")).toEqual(failure(401, "who are you?"));
  refusal = new NodeError("not-allowed", "only admins may");
  expect(await ask("PATCH", "machines", [])).toEqual(failure(403, "only admins may"));
  const page = await fetch(`${api.url}/fleet/v1/units`, { headers: { origin: "http://evil" } });
  expect([page.status, await page.json()]).toMatchObject([403, { error: { code: 403 } }]);
});

it("is also served at the path used before fleet 1.0", async () => {
  expect((await fetch(`${api.url}/v1-alpha/units`)).status).toBe(200);
});
