import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { loadBusybox } from "../images/assemble.js";
import { canRunImages, writeFiles } from "../images/support.js";
import { cli } from "../run.js";
import { OneMember } from "../units/one-member.js";
import { credential, FOLDER, MARKER, PROJECT, SLEEP, TEMPLATE } from "./planted-secrets.js";
import { API_ROUTES } from "./routes.js";

interface Request {
  /** Such as `GET /flotilla/v1/units/:name`. */
  readonly route: string;
  readonly path: string;
  readonly body?: object;
}

const BROKEN = ["one-word", "no-user", "unhealthy", "bad-hook"];
const DB = "blog-db@1.service";

describe.skipIf(!canRunImages)("a marker in each place that can hold a secret", () => {
  const one = OneMember.forThisFile();
  const tokens: Record<string, string> = {};
  let requests: Request[];

  async function succeed(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await one.flotilla(...args);
    expect(code, stderr).toBe(0);
    return stdout;
  }

  async function deployProject(): Promise<void> {
    const project = writeFiles(one.directory, PROJECT);
    const compose = ["compose", "-f", join(project, "compose.yaml")];
    await succeed(...compose, "up", "-d");
    await one.flotilla(...compose, "up", "-d", "--wait", ...BROKEN);
    for (const service of ["one-word", "no-user"]) {
      await one.until(`blog-${service}@1.service`, "failed", ({ active }) => active === "failed");
    }
    await one.until("blog-unhealthy@1.service", "unhealthy", (status) => !!status.healthFailure);
  }

  async function deployUnits(): Promise<void> {
    const { api } = one.member;
    const folder = writeFiles(one.directory, FOLDER);
    await succeed("start", folder);
    await succeed("run", "--network=none", "-e", `A=${MARKER}-run`, "localhost/base", "true");
    await api.put("web@.service", { content: TEMPLATE, desired: "inactive" });
    await api.put("web@1.service", { desired: "launched" });

    // One rollout succeeds, and one is rolled back.
    const name = "rolled.service";
    await api.put(name, { content: SLEEP + credential("before"), desired: "launched" });
    await one.untilSub(name, "active (running)");
    await api.putRollout(name, { content: SLEEP + credential("second"), healthyMs: 0 });
    await waitFor("the rollout", async () => (await api.rollout(name)).phase === "done");
    const content = `[Service]\nType=exec\nExecStart=/${MARKER}-third\n`;
    await api.putRollout(name, { content, deadlineMs: 500 });
    await waitFor("the rollback", async () => (await api.rollout(name)).phase !== "running");
  }

  /** Applies each operation of openapi.json and of fleet's discovery document to everything that exists. */
  async function listRequests(): Promise<Request[]> {
    const { api } = one.member;
    const { resources } = await (await one.member.fetch("/fleet/v1/discovery")).json();
    const ofFleet = Object.values(resources)
      .flatMap(({ methods }) => Object.values(methods))
      .map(({ httpMethod, path }) => ({
        route: `${httpMethod} /fleet/v1/${path.replace(/\{(\w+)\}/, ":name")}`,
      }));

    const units = (await api.units()).map(({ name }) => name);
    const projects = (await api.projects.list({ folders: true })).map(({ name }) => name);
    const stored = await Promise.all(
      ["secrets", "configs", "volumes"].map(async (kind) =>
        (await one.member.fetch(`/flotilla/v1/${kind}`)).json(),
      ),
    );
    const names = [...projects, ...stored.flat().map(({ name }) => name), DB, "web"];
    const deployments = await Promise.all(projects.map((name) => api.deployments.list(name)));
    const values = (route: string, parameter: string): string[] => {
      if (parameter === "id") return deployments.flat().map(({ id }) => id);
      if (parameter === "reference") return ["localhost/built"];
      if (parameter !== "name") return ["1"];
      if (!route.startsWith("GET")) return ["blog", DB];
      return /\/(units|rollouts|restarts|state)\//.test(route) ? units : names;
    };

    const plans = [...units, "web@2.service", "web@not_a_label.service"].flatMap((name) => [
      { units: [{ name, desired: "launched" }] },
      { deploy: { name, content: SLEEP } },
      { destroy: [name] },
    ]);
    return [...API_ROUTES, ...ofFleet].flatMap(({ route, body }) => {
      let paths = [route.split(" ")[1]];
      for (const [pattern, parameter] of route.matchAll(/:(\w+)/g)) {
        paths = paths.flatMap((path) =>
          values(route, parameter).map((value) => path.replace(pattern, encodeURIComponent(value))),
        );
      }
      const bodies = route === "POST /flotilla/v1/plan" ? plans : [body];
      return paths.flatMap((path) =>
        queriesOf(route).flatMap((query) =>
          bodies.map((each) => ({ route, path: path + query, body: each })),
        ),
      );
    });
  }

  /** Streams start at the beginning, and end. */
  function queriesOf(route: string): string[] {
    if (route.endsWith("/events")) return ["?after=1&follow=false"];
    if (route.endsWith("/search")) return ["?text=e"];
    return route.endsWith("/changes") ? ["", "?from=0"] : [""];
  }

  async function send(token: string, { route, path, body }: Request): Promise<string> {
    const response = await fetch(one.member.apiUrl + path, {
      method: route.split(" ")[0],
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: body && JSON.stringify(body),
    });
    // A token that an earlier request has ended would pass every check.
    if (!path.includes("/logins")) expect(response.status, path).not.toBe(401);
    return await response.text();
  }

  /** Returns each marker that a credential gets, with its route. */
  async function markersSeenBy(who: string, chosen = requests): Promise<string[]> {
    const found = new Set<string>();
    for (const request of chosen) {
      const answer = await send(tokens[who], request);
      for (const [marker] of answer.matchAll(new RegExp(`${MARKER}[\\w-]*`, "gi"))) {
        found.add(`${request.route}: ${marker}`);
      }
    }
    return [...found];
  }

  beforeAll(async () => {
    const { api } = one.member;
    await loadBusybox(api, "localhost/base");
    await Promise.all([deployProject(), deployUnits()]);
    const callers = {
      reader: { role: "read" },
      "project-reader": { role: "read", project: "blog" },
      "other-project": { role: "deploy", project: "other" },
      deployer: { role: "deploy" },
    };
    for (const [name, rights] of Object.entries(callers)) {
      tokens[name] = (await api.createToken({ name, ...rights })).token;
    }
    requests = await listRequests();
  }, 240_000);

  it.each(["reader", "project-reader", "other-project"])(
    "reaches the credential %s on no route",
    async (who) => {
      expect(new Set(requests.map(({ route }) => route)).size).toBeGreaterThan(200);
      expect(await markersSeenBy(who)).toEqual([]);
    },
  );

  it("reaches the role deploy through the same requests", async () => {
    const routes = new Set(
      API_ROUTES.filter(({ role }) => role === "read").map((one) => one.route),
    );
    const reads = requests.filter(({ route }) => route.startsWith("GET") && routes.has(route));
    const seen = (await markersSeenBy("deployer", reads)).map((text) =>
      text.replace("GET /flotilla/v1/", "").replace(`${MARKER}-`, ""),
    );
    const inFiles = `written command entrypoint health label hook pre-stop pod-written scheduled
      run drop-in continued exec template`.split(/\s+/);
    expect(seen).toEqual(
      expect.arrayContaining([
        ...inFiles.map((place) => `units/:name: ${place}`),
        "units: site",
        "units/:name/journal: one-word",
        "units/:name/journal/search: account",
        "units/:name/status: broken-check",
        "states: broken-hook",
        "rollouts/:name/history: second",
        "projects/:name/changes: health",
        "images/:reference: build-argument",
        "images/:reference/history: image-command",
      ]),
    );
  });

  it("is not found by a reader's search of a journal", async () => {
    for (const route of ["journal", "journal/search"]) {
      const path = `/flotilla/v1/units/blog-one-word@1.service/${route}?text=${MARKER}`;
      expect(await send(tokens.deployer, { route: "GET", path })).toContain(MARKER);
      expect((await send(tokens.reader, { route: "GET", path })).trim()).toBe("");
    }
  });

  it("leaves a reader's commands working, with placeholders", async () => {
    const asReader = async (...args: string[]): Promise<string> => {
      const flotilla = cli([one.member.apiUrl]);
      const { code, stdout, stderr } = await flotilla(`--token=${tokens.reader}`, ...args);
      expect(code, stderr).toBe(0);
      expect(stdout + stderr).not.toContain(MARKER);
      return stdout;
    };
    expect(await asReader("cat", DB)).toMatch(/^Environment=POSTGRES_PASSWORD=\[hidden\]$/m);
    expect(await asReader("compose", "-p", "blog", "logs", "one-word")).toContain("not found");

    const names = ["docker", "ps", "-a", "--format={{.Names}}"];
    expect(await asReader(...names)).toBe(await succeed(...names));
    const [{ Config }] = JSON.parse(await asReader("docker", "inspect", "blog-db-1"));
    expect(Config).toMatchObject({
      Cmd: ["[hidden]"],
      Labels: { "homepage.widget.key": "[hidden]" },
    });

    expect(await asReader("plan", "scale", "web@", "2")).toContain("web@2.service: new");
    const file = join(one.directory, "rolled.service");
    writeFileSync(file, SLEEP + credential("second"));
    expect(await asReader("plan", "start", file)).toContain("Nothing would change");
  });

  it("refuses a reader's text as a unit, also through fleet's API", async () => {
    const { api, apiUrl } = one.member;
    const name = "rolled.service";
    const before = await api.unit(name);
    const { content } = await createClient({ endpoints: [apiUrl], token: tokens.reader }).unit(
      name,
    );
    const refusal = "has hidden values";
    const body = { content, desired: "launched", replace: true } as const;
    await expect(api.put(name, body)).rejects.toThrow(refusal);
    await expect(api.putRollout(name, { content })).rejects.toThrow(refusal);
    await expect(api.plan({ deploy: { name, content } })).rejects.toThrow(refusal);

    const path = `/fleet/v1/units/${name}`;
    const unit = JSON.parse(await send(tokens.reader, { route: "GET", path }));
    expect(await send(tokens.deployer, { route: "PUT", path, body: unit })).toContain(refusal);
    expect((await api.unit(name)).content).toBe(before.content);
  });
});
