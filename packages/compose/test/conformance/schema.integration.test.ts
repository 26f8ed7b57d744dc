// Compares our keys with the specification's schema: the one in the tested Docker Compose, and the current one.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { conformanceFolder, NO_CONFORMANCE_DATA } from "@flotilla/test-support/conformance";
import { describe, expect, it } from "vitest";
import { convert, load } from "../convert/support.js";
import { embeddedSchema, NO_ORACLE } from "../support/oracle.js";
import { keysOf, type SchemaKey, type Step, withValue } from "./schema-keys.js";

const CURRENT = join(conformanceFolder("compose-schema"), "compose-spec.json");
const SCHEMAS = [
  { source: "the tested Docker Compose", missing: NO_ORACLE, read: embeddedSchema },
  {
    source: "the current specification",
    missing: existsSync(CURRENT) ? undefined : NO_CONFORMANCE_DATA,
    read: () => JSON.parse(readFileSync(CURRENT, "utf8")),
  },
];

/** A project that uses a resource of each kind. */
const BASE = {
  services: {
    a: {
      image: "a",
      networks: { a: {}, b: {} },
      volumes: [{ type: "volume", source: "a", target: "/a" }],
      secrets: ["a"],
      configs: ["a"],
    },
  },
  networks: { a: {}, b: {} },
  volumes: { a: {} },
  secrets: { a: { environment: "TOKEN" } },
  configs: { a: { environment: "TOKEN" } },
};

/** The neighbours that keys need, by the path of their parent. */
const CONTEXTS: Record<string, object> = {
  "services.a.build": { context: "/app" },
  "services.a.configs.0": { source: "a" },
  "services.a.secrets.0": { source: "a" },
  "services.a.build.secrets.0": { source: "a" },
  "services.a.devices.0": { source: "/dev/fuse", target: "/dev/fuse" },
  "services.a.ports.0": { target: 80, published: "80" },
  "services.a.volumes.0": { type: "volume", source: "a", target: "/a" },
  "services.a.ulimits.a": { soft: 1, hard: 9 },
  "services.a.post_start.0": { command: ["c"] },
  "services.a.pre_stop.0": { command: ["c"] },
  "services.a.pre_start.0": { command: ["c"] },
};

/** The options of one type of mount need a mount of that type. */
const MOUNTS = {
  bind: { type: "bind", source: "/srv", target: "/a" },
  tmpfs: { type: "tmpfs", target: "/a" },
};

/** The keys that change no unit and get no notice. docs/reference/docker-differences.md names those that are ignored. */
const QUIET = [
  // They act elsewhere: on the project, on the Docker API, or on an external secret or config.
  "name",
  "services.a.expose",
  "secrets.a.name",
  "configs.a.name",
  // They belong to a key that is refused.
  "models.a.model",
  "services.a.volumes.0.image.subpath",
  // They are ignored.
  "version",
  "networks.a.ipam.options",
  "services.a.build.secrets.0.gid",
  "services.a.build.secrets.0.uid",
  "services.a.ports.0.app_protocol",
  "services.a.ports.0.mode",
  "services.a.ports.0.name",
  "services.a.volumes.0.bind.selinux",
  "services.a.volumes.0.consistency",
  "services.a.volumes.0.volume.labels",
];

const TEXTS = ["b", "/b", "3s", "64m", "10.0.0.2", "host", "b=c", "always", "0440", "rslave"];

function samplesOf({ types, choices }: SchemaKey): unknown[] {
  if (choices.length > 0) return [...choices];
  const byType = {
    boolean: [true, false],
    integer: [3, 5_000, -1],
    number: [3, 5_000, -1],
    string: TEXTS,
    array: TEXTS.map((text) => [text]),
    object: [{ b: "c" }],
  };
  return types.flatMap((type) => byType[type] ?? []);
}

function baseOf(path: readonly Step[]): object {
  const mount = path[2] === "volumes" && MOUNTS[path[4]];
  if (mount) return withValue(BASE, path.slice(0, 4), mount);
  return path.reduce((file, _, length) => {
    const context = CONTEXTS[path.slice(0, length).join(".")];
    return context ? withValue(file, path.slice(0, length), context) : file;
  }, BASE);
}

/** Returns the units and messages of a file, or undefined if it does not load. */
async function outcomeOf(file: object): Promise<string | undefined> {
  try {
    const { services, notices } = await convert(JSON.stringify(file));
    return JSON.stringify([services, notices.map(({ key }) => key)]);
  } catch (error) {
    return error.refusals && JSON.stringify(error.refusals.map(({ key }) => key));
  }
}

/** Tells whether some value of a key changes a unit, or gets a notice or a refusal. */
async function hasEffect(key: SchemaKey): Promise<boolean> {
  const base = baseOf(key.path);
  const without = await outcomeOf(base);
  for (const sample of samplesOf(key)) {
    const outcome = await outcomeOf(withValue(base, key.path, sample));
    if (outcome !== undefined && outcome !== without) return true;
  }
  return false;
}

describe.for(SCHEMAS)("the schema of $source", ({ missing, read }) => {
  it("has no key that the loader does not know", async ({ skip }) => {
    if (missing) skip(missing);
    const keys = keysOf(read());
    expect(keys.length).toBeGreaterThan(300);

    const unknown = [];
    for (const { path } of keys) {
      const failure = await load(JSON.stringify(withValue({}, path, null))).catch((error) => error);
      if (failure.code === "unknown-key") unknown.push(path.join("."));
    }
    expect(unknown).toEqual([]);
  });

  it("has no key that is dropped silently, except the known ones", { timeout: 120_000 }, async ({
    skip,
  }) => {
    if (missing) skip(missing);
    const silent = [];
    for (const key of keysOf(read())) {
      const name = key.path.join(".");
      // These have the keys of a service, and become one.
      if (/^jobs|pre_start/.test(name)) continue;
      if (key.isLeaf && !(await hasEffect(key))) silent.push(name);
    }
    expect(silent.toSorted()).toEqual(QUIET.toSorted());
  });
});
