import { readFileSync } from "node:fs";
import { join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { beforeAll, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { waitFor } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import { OneMember } from "../units/one-member.js";

const MARKER = "m4rker";
const SLEEP = "[Service]\nExecStart=/bin/sleep 9999\n";
const credential = (place: string) => `SetCredential=${place}:${MARKER}-${place}\n`;

const FILES = {
  "app.service": SLEEP + credential("first"),
  "app.service.d/10-more.conf": `[Service]\n${credential("drop-in")}`,
  "failing.service": `[Service]\nExecStart=/absent\n${credential("failing")}`,
  // Diagnostics quote the line without a name. Some instance names make Service= an error.
  "web@.service": `${SLEEP}${credential("template")}SetCredential=${MARKER}-nameless
SetCredentialEncrypted=sealed:${MARKER}==
SetCredential=continued:one \\\n  ${MARKER}-continued
# ${credential("comment")}[X-Flotilla]\nService=%i\nPort=80\n`,
  "group.pod": "[Pod]\nNetwork=none\n",
  "side.container": `[Container]\nImage=localhost/side\nPod=group.pod\n[Service]\n${credential("pod")}`,
  Dockerfile: 'FROM scratch\nCOPY Dockerfile /\nCMD ["/absent"]\n',
};

const hasPods = (await checkContainerSupport()).available;
const UNITS = ["app", "failing", "web@", "web@1", "web@not_a_label"]
  .concat(hasPods ? ["group-pod", "side"] : [])
  .map((name) => `${name}.service`);

const one = OneMember.forThisFile();

interface Request {
  /** Such as `GET /flotilla/v1/units/{name}`. */
  readonly route: string;
  readonly path: string;
  readonly body?: object;
}

/** Lists the operations of the API's description, and those of fleet's discovery document. */
async function routes(): Promise<string[]> {
  const { paths } = JSON.parse(
    readFileSync(join(REPOSITORY, "packages/client/openapi.json"), "utf8"),
  );
  const { resources } = await (await one.member.fetch("/fleet/v1/discovery")).json();
  return [
    ...Object.entries<object>(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    ),
    ...Object.values(resources)
      .flatMap(({ methods }) => Object.values(methods))
      .map(({ httpMethod, path }) => `${httpMethod} /fleet/v1/${path}`),
    // The dashboard is static files, and gets its data from the routes above.
    "GET /ui/",
  ];
}

/** Applies a route to each unit. Streams start at the beginning, and end. */
function requestsFor(route: string): Request[] {
  const pattern = route.split(" ")[1];
  if (pattern.endsWith("/plan")) {
    const bodies = UNITS.flatMap((name) => [
      { units: [{ name }] },
      { units: [{ name: name.replace("@.", "@2."), desired: "launched" }] },
      { deploy: { name, content: SLEEP } },
      { restart: [name] },
      { destroy: [name] },
    ]);
    return bodies.map((body) => ({ route, path: pattern, body }));
  }
  const query = pattern.endsWith("/events") ? "?after=1&follow=false" : "";
  const paths = new Set(UNITS.map((name) => pattern.replaceAll(/\{\w+\}/g, name) + query));
  return [...paths].map((path) => ({ route, path }));
}

async function send(token: string, { route, path, body }: Request): Promise<string> {
  const response = await fetch(one.member.apiUrl + path, {
    method: route.split(" ")[0],
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: body && JSON.stringify(body),
  });
  return await response.text();
}

/** Returns the routes that answer a role with a text. */
async function routesShowing(role: "read" | "deploy", requests: Request[], ...texts: string[]) {
  const { token } = await one.member.api.createToken({ name: role, role });
  const found = texts.map(() => new Set<string>());
  for (const request of requests) {
    const answer = await send(token, request);
    for (const [i, text] of texts.entries()) if (answer.includes(text)) found[i].add(request.route);
  }
  return found.map((set) => [...set].sort());
}

beforeAll(async () => {
  const { api } = one.member;
  const folder = writeFiles(one.directory, FILES);
  const flotilla = async (...args: string[]) => {
    const { code, stderr } = await one.flotilla(...args);
    expect(code, stderr).toBe(0);
  };
  if (hasPods) await flotilla("image", "build", "-t", "localhost/side", folder);
  const files = ["app.service", "web@.service", ...(hasPods ? ["group.pod"] : [])];
  await flotilla("submit", ...files.map((file) => join(folder, file)));
  await api.put("failing.service", { content: FILES["failing.service"], desired: "launched" });
  for (const name of ["app.service", "web@1.service"]) await api.put(name, { desired: "launched" });
  await one.untilSub("app.service", "active (running)");
  await one.until("failing.service", "failed", ({ active }) => active === "failed");

  // One rollout succeeds, and one is rolled back.
  await api.putRollout("app.service", { content: SLEEP + credential("second"), healthyMs: 0 });
  await waitFor("the rollout", async () => (await api.rollout("app.service")).phase === "done");
  const content = `[Service]\nType=exec\nExecStart=/absent\n${credential("third")}`;
  await api.putRollout("app.service", { content, deadlineMs: 500 });
  await waitFor("the rollback", async () => (await api.rollout("app.service")).phase !== "running");
});

const WITH_FILES = [
  "GET /fleet/v1/units",
  "GET /fleet/v1/units/{unitName}",
  "GET /flotilla/v1/rollouts/{name}/history",
  "GET /flotilla/v1/units/{name}",
];

it("returns no SetCredential= value to the read role, on any route", async () => {
  const all = await routes();
  expect(all.length).toBeGreaterThan(100);
  const requests = all.flatMap(requestsFor);
  const [leaking, redacted] = await routesShowing("read", requests, MARKER, ":[redacted]");
  expect(leaking).toEqual([]);
  expect(redacted).toEqual(expect.arrayContaining(WITH_FILES));
});

it("returns them to the deploy role", async () => {
  const requests = [...WITH_FILES, "POST /flotilla/v1/plan"].flatMap(requestsFor);
  const places = ["first", "drop-in", "second", "third", "continued", ...(hasPods ? ["pod"] : [])];
  const texts = places.map((place) => `${MARKER}-${place}`);
  const [showing, ...each] = await routesShowing("deploy", requests, MARKER, ...texts);
  expect(showing).toEqual([...WITH_FILES, "POST /flotilla/v1/plan"]);
  expect(places.filter((_, i) => each[i].length === 0)).toEqual([]);
});
