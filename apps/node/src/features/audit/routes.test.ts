import { createRequire } from "node:module";
import { expect, it } from "vitest";
import { actionOf, laneOf } from "./classify.js";
import { member, subjectOf } from "./describe.js";
import { targetName, targetOwner } from "./owner.js";

const { paths, components } = createRequire(import.meta.url)("@flotilla/client/openapi.json");

/** Fields that may hold a secret, at any depth. No entry may depend on them. */
const SECRET = `value key pem password identityToken registryToken credentials environment files
  archive settings content url directory location entrypoint message certificates ca proof
  envFiles hasDefaultFiles defaultProfiles request.source.profiles token variables`.split(/\s+/);

/** Fields that say how an action is done, not what is done to what. So do those that end in `Ms`. */
const INCIDENTAL = `after expected hold held wait follow live lines since rename until awaited
  awaitLast inactive defines external atOnce atMost canaries concurrency revert surge windows groupBy
  selector policy metadata sshKeys sha256 appId email username author platform publicKey signatures
  terminal interactive remove workingDirectory source.type eab dns partial
  composeFiles request.paths isFile declared scope externalVolumes built
  request.lookUpTags request.folder forceRevert request.provenance.isDirty request.dependencies
  request.keepsSettings received`.split(/\s+/);

/** A machine's encoded key and routes. Its name in {@link INCIDENTAL} would cover a deployment's request too. */
const ENCODED = "POST /flotilla/v1/underlay/invitations request";

/** The routes of each pair do the same. */
const SAME_ACTION = [
  ["POST /flotilla/v1/projects/:name/rollback", "PUT /flotilla/v1/deployments/:name/:id"],
];

const resolved = (schema) =>
  schema.$ref ? resolved(components.schemas[schema.$ref.split("/").pop()]) : schema;

/** Returns each path to a simple value of a schema, with different values for it. */
function leaves(given, path: string[] = []): { path: string[]; values: unknown[] }[] {
  const schema = resolved(given);
  const variants = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  if (variants) return variants.flatMap((one) => leaves(one, path));
  if (schema.properties) {
    return Object.entries(schema.properties).flatMap(([key, one]) => leaves(one, [...path, key]));
  }
  if (schema.type === "array") {
    const isNamed = resolved(schema.items).properties?.name !== undefined;
    return [{ path, values: ["one", "two"].map((name) => [isNamed ? { name } : name]) }];
  }
  const samples = { boolean: [true], number: [1, 2], integer: [1, 2], null: [null] };
  const values = schema.enum ?? ("const" in schema ? [schema.const] : samples[schema.type]);
  return [{ path, values: values ?? ["one", "two"] }];
}

/** Every recorded route, with a request for each value of each field. */
const ROUTES = Object.entries<object>(paths).flatMap(([path, methods]) =>
  Object.entries(methods).flatMap(([method, operation]) => {
    const route = `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ":$1")}`;
    if (laneOf(route, operation["x-role"]) !== "changes") return [];
    const { parameters = [], requestBody } = operation;
    const schema = requestBody?.content["application/json"]?.schema;
    const fields = [
      ...(schema ? leaves(schema).filter(({ path }) => path.length > 0) : []),
      ...parameters.flatMap((one) => (one.in === "query" ? leaves(one.schema, [one.name]) : [])),
    ];
    const requests = fields.flatMap(({ path, values }) =>
      values.map((value) => ({ path, body: path.reduceRight((v, key) => ({ [key]: v }), value) })),
    );
    const names = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => [name, name]);
    return { route, parameters: Object.fromEntries(names), requests };
  }),
);

function entryOf(route: string, parameters, body?: unknown): string {
  const { target, details = "" } = subjectOf({ parameters, query: new URLSearchParams() }, body);
  return `${actionOf(route, body)} | ${target} | ${details}`;
}

const isIn = (names: string[], path: string[]): boolean =>
  names.includes(path.join(".")) || path.some((key) => names.includes(key));

it("gives each route an action of its own", () => {
  const routes = new Map<string, Set<string>>();
  for (const { route, requests } of ROUTES) {
    for (const body of [undefined, ...requests.map((one) => one.body)]) {
      const action = actionOf(route, body);
      routes.set(action, (routes.get(action) ?? new Set<string>()).add(route));
    }
  }
  const shared = [...routes.values()].filter(({ size }) => size > 1).map((all) => [...all].sort());
  expect(ROUTES.length).toBeGreaterThan(100);
  expect(shared.sort()).toEqual(SAME_ACTION);
});

it("records different requests differently, and no field that may hold a secret", () => {
  const problems = new Set<string>();
  for (const { route, parameters, requests } of ROUTES) {
    const plain = entryOf(route, parameters);
    const seen = new Map([[plain, "{}"]]);
    for (const { path, body } of requests) {
      const [entry, field] = [entryOf(route, parameters, body), `${route} ${path.join(".")}`];
      // An ingress address has a shell command, and a container a list of arguments.
      if (isIn(SECRET, path) || typeof member(body, "command") === "string") {
        if (entry !== plain) problems.add(`${field} is recorded, but may hold a secret`);
      } else if (field !== ENCODED && !isIn(INCIDENTAL, path) && !path.at(-1)?.endsWith("Ms")) {
        // Each of these alone is the target. Together they are told apart.
        const key = entry.endsWith(" | ") && entry !== plain ? `${entry} ${path}` : entry;
        if ((seen.get(key) ?? JSON.stringify(body)) !== JSON.stringify(body)) {
          problems.add(
            `${field}: add it to DETAIL_FIELDS, or to SECRET or INCIDENTAL in this test`,
          );
        }
        seen.set(key, JSON.stringify(body));
      }
    }
  }
  expect([...problems]).toEqual([]);
});

it("tells a revocation from a grant, and names the resources", () => {
  const entry = (body) =>
    entryOf("POST /flotilla/v1/projects/:name/grants", { name: "shop" }, body);
  const hosts = ["shop.example.com"];
  expect(entry({ grant: { hosts }, limits: { cpu: 500 } })).toBe(
    "projects grant | shop | grant.hosts=shop.example.com limits.cpu=500",
  );
  expect(entry({ revoke: { hosts }, limits: {} })).toBe(
    "projects revoke | shop | revoke.hosts=shop.example.com",
  );
  expect(entry({ revoke: {}, limits: { cpu: null } })).toBe(
    "projects revoke | shop | limits.cpu=none",
  );
  const many = Array.from({ length: 12 }, (_, i) => `${"a".repeat(30)}${i}.example.com`);
  expect(entry({ grant: { hosts: many, secrets: ["key"] } })).toMatch(/,\+9 grant.secrets=key$/);
});

it("names a revoked token, and gives no project an entry about the images of two", () => {
  const view = { tokens: new Map([["1f", { value: { name: "ci" } }]]) };
  const name = targetName(view, "DELETE /flotilla/v1/tokens/:id", "1f");
  expect(subjectOf({ parameters: { id: "1f" }, query: new URLSearchParams() }, {}, name)).toEqual({
    target: "1f",
    details: "name=ci",
  });
  const projectOf = targetOwner({ ownerOf: (_, image) => image.split("-")[0] });
  expect(projectOf("GET /flotilla/v1/image-archive", "shop-a,shop-b")).toBe("shop");
  expect(projectOf("GET /flotilla/v1/image-archive", "shop-a,blog-b")).toBeUndefined();
});
