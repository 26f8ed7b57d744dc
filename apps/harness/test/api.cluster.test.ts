import { Resolver } from "node:dns/promises";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PlanResult } from "@flotilla/client";
import { Ajv2020 } from "ajv/dist/2020.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FlotillaCluster, type Member, waitFor } from "../src/index.js";
import { cli } from "./run.js";
import { LONG_LEASES } from "./support.js";

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
}

interface Operation {
  readonly responses: Readonly<Record<string, { readonly content?: Record<string, Body> }>>;
}

interface Body {
  readonly schema: object;
}

const document = createRequire(import.meta.url)("@flotilla/client/openapi.json") as OpenApi;
const UNIT = "[Unit]\nDescription=Clock\n[Service]\nExecStart=/bin/sleep 1000\n";

describe("the API", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let member: Member;
  let flotilla: ReturnType<typeof cli>;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-api-"));
    const flags = [LONG_LEASES, "--engine-interval=0.2"];
    cluster = await FlotillaCluster.start({ directory, members: 2, flags });
    member = cluster.other();
    flotilla = cli([member.socket]);
  });

  afterAll(async () => {
    await cluster?.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  it("serves every call that its OpenAPI document has, and no other", async () => {
    const served = await member.fetch("/flotilla/v1/openapi.json");
    expect(await served.json()).toEqual(document);
    for (const path of Object.keys(document.paths)) {
      const url = path.replaceAll(/\{\w+\}/g, "x.service");
      // /images/build is also the address of an image named "build".
      const methods = Object.entries(document.paths)
        .filter(([other]) => new RegExp(`^${other.replaceAll(/\{\w+\}/g, "[^/]+")}$`).test(url))
        .flatMap(([, operations]) => Object.keys(operations));
      const { headers } = await member.fetch(url, { method: "OPTIONS" });
      const allowed = (headers.get("allow") ?? "").toLowerCase().split(", ").sort();
      expect([path, allowed]).toEqual([path, methods.sort()]);
    }
  });

  it("responses match the OpenAPI schemas exactly", async () => {
    const file = join(directory, "clock.service");
    writeFileSync(file, `${UNIT}[X-Flotilla]\nService=clock\nPort=80\nProtocol=udp\n`);
    expect(await flotilla("start", file)).toMatchObject({ code: 0 });
    await waitFor("the endpoint", async () => {
      const [service] = await member.api.services();
      return service?.endpoints.length === 1;
    });
    const dns = new Resolver();
    dns.setServers([`127.0.0.1:${member.ports.dns}`]);
    await waitFor("it in DNS, by its protocol", () => dns.resolveSrv("_clock._udp.flotilla.local"));
    const ajv = new Ajv2020({ strict: false });
    ajv.addSchema({ ...(closed(document) as object), $id: "openapi" });
    const check = (path: string, method: string, status: number, text: string): void => {
      const responses = document.paths[path]?.[method]?.responses ?? {};
      const answer = String(status) in responses ? String(status) : "default";
      const { content = {} } = responses[answer] ?? {};
      const [type = ""] = Object.keys(content);
      const pointer = [path, method, "responses", answer, "content", type]
        .map((part) => encodeURIComponent(part.replaceAll("~", "~0").replaceAll("/", "~1")))
        .join("/");
      const validate = ajv.getSchema(`openapi#/paths/${pointer}/schema`);
      const values = type.includes("ndjson") ? text.trim().split("\n") : [text];
      for (const value of values) {
        const isRight = validate?.(JSON.parse(value));
        expect([method, path, isRight, validate?.errors]).toEqual([method, path, true, null]);
      }
    };
    const ask = async (method: string, path: string, name = "", body?: object): Promise<void> => {
      const response = await member.fetch(path.replace(/\{\w+\}/, name), {
        method,
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
        headers: { "content-type": "application/json" },
      });
      check(path, method.toLowerCase(), response.status, await response.text());
    };
    const unit = "/flotilla/v1/units/{name}";
    await ask("GET", "/health");
    for (const what of [
      "cluster",
      "machines",
      "units",
      "states",
      "services",
      "reports",
      "tokens",
      "whoami",
    ]) {
      await ask("GET", `/flotilla/v1/${what}`);
    }
    await ask("GET", "/flotilla/v1/services/{name}", "clock");
    await ask("GET", unit, "clock.service");
    for (const what of ["status", "journal", "explain"]) {
      await ask("GET", `${unit}/${what}`, "clock.service");
    }
    await ask("PUT", unit, "new.service", { content: UNIT, desired: "inactive" });
    await ask("PUT", unit, "new.service", { desired: "loaded" });
    await ask("POST", `${unit}/restart`, "clock.service");
    await ask("POST", `${unit}/exec`, "clock.service", { argv: ["echo", "hello"] });
    const rollout = "/flotilla/v1/rollouts/{name}";
    await ask("PUT", rollout, "new.service", { content: UNIT });
    await ask("GET", rollout, "new.service");
    await ask("GET", `${rollout}/history`, "new.service");
    await ask("POST", `${rollout}/revert`, "new.service");
    await ask("POST", "/flotilla/v1/plan", "", { destroy: ["new.service"] });
  });

  it("plan predicts the actual outcome", async () => {
    const file = join(directory, "planned.service");
    writeFileSync(file, UNIT);
    const planned = async (...args: string[]): Promise<PlanResult> => {
      const { code, stdout, stderr } = await flotilla("plan", ...args, "-o", "json");
      expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
      return JSON.parse(stdout) as PlanResult;
    };
    const start = await planned("start", file);
    expect(start.units).toMatchObject([{ name: "planned.service", change: "created" }]);
    expect(await member.api.findUnit("planned.service")).toBeUndefined();
    expect(await flotilla("start", file)).toMatchObject({ code: 0 });
    const { target = "" } = await member.api.unit("planned.service");
    expect(start.moves).toMatchObject([{ unit: "planned.service", to: target }]);

    writeFileSync(file, UNIT.replace("1000", "2000"));
    const replaced = await flotilla("plan", "start", "--replace", file);
    expect(replaced.stdout).toContain("new file, restarted");
    expect(replaced.stdout).toMatch(/^-ExecStart=\/bin\/sleep 1000\n\+ExecStart=.* 2000$/m);

    const drain = await planned("drain", target);
    expect(drain.moves.map(({ unit }) => unit)).toContain("planned.service");
    expect((await flotilla("drain", target)).code).toBe(0);
    for (const { unit, to } of drain.moves) {
      await waitFor(`${unit} on ${to}`, async () => (await member.api.unit(unit)).target === to);
    }
    expect((await flotilla("uncordon", target)).code).toBe(0);
    const { moves } = await planned("rebalance", "--at-most=1");
    const { stdout } = await flotilla("rebalance", "--at-most=1");
    expect(stdout).toMatch(/^Unit \w+\.service moves from n\d to n\d\n$/);
    expect(stdout).toContain(`Unit ${moves[0]?.unit} moves`);

    const restarts = await flotilla("plan", "restart", "planned");
    expect(restarts.stdout).toBe("planned.service: restarted\n");
  });

  it("restarts a unit without waiting, through any node", async () => {
    const mainPid = async (): Promise<number | undefined> =>
      (await member.api.status("planned.service"))[0]?.mainPid;
    for (const { socket } of cluster.members) {
      const before = await mainPid();
      const result = await cli([socket])("restart", "--no-wait", "planned");
      const stdout = "Triggered unit planned.service restart\n";
      expect(result).toEqual({ code: 0, stdout, stderr: "" });
      await waitFor("another process", async () => ![0, before].includes(await mainPid()));
    }
  });

  it("reports resource usage and cluster problems", async () => {
    await waitFor("the unit in top", async () => {
      const { stdout } = await flotilla("top", "--interval=0.2");
      return /^planned\.service\t+n[12]\t/m.test(stdout);
    });
    const { stdout } = await flotilla("doctor", "-o", "json");
    const findings = JSON.parse(stdout) as { where: string; what: string }[];
    expect(findings.map(({ what }) => what).join()).toContain("the store has 2 members");
    expect(stdout).not.toContain("does not answer");
  });

  it("runs a command in a unit's sandbox, through any node", async () => {
    const script = 'kill -0 "$MAINPID" && echo out; echo err >&2; sleep 0.1; printf more; exit 3';
    for (const { socket } of cluster.members) {
      const result = await cli([socket])("exec", "planned", "--", "sh", "-c", script);
      expect(result).toEqual({ code: 3, stdout: "out\nmore", stderr: "err\n" });
    }
    expect(await flotilla("exec", "planned", "--", "sh", "-c", "kill -9 $$")).toMatchObject({
      code: 137,
    });
    const stderr = "flotilla: no-such-program: No such file or directory\n";
    const missing = await flotilla("exec", "planned", "no-such-program");
    expect(missing).toEqual({ code: 203, stdout: "", stderr });
    expect((await flotilla("exec", "nothing", "ls")).stderr).toContain("nothing.service");
  });

  it("lists a unit's events in order", async () => {
    const { code, stdout } = await flotilla("events", "planned", "-n", "100");
    expect(code).toBe(0);
    const steps = [
      "created",
      "has the desired state launched",
      "scheduled to",
      "is active (running",
    ];
    const found = steps.map((step) => stdout.indexOf(`planned.service ${step}`));
    expect(found.every((at) => at >= 0)).toBe(true);
    expect(found).toEqual([...found].sort((a, b) => a - b));
  });
});

/** Returns the document with additional properties forbidden in every object. */
function closed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(closed);
  if (typeof value !== "object" || value === null) return value;
  const inner = Object.fromEntries(Object.entries(value).map(([key, each]) => [key, closed(each)]));
  const isObject = inner["type"] === "object" && inner["properties"] !== undefined;
  return isObject && inner["additionalProperties"] === undefined
    ? { ...inner, additionalProperties: false }
    : inner;
}
