// Generates Compose projects with local paths, and converts each of them three times while it is edited.
import { createHash } from "node:crypto";
import { withPodContainers } from "@flotilla/units/internal";

const FILES = {
  "/app/app.conf": "a=1",
  "/app/run.sh": "#!/bin/sh",
  "/app/state.db": "rows",
  "/app/notes.txt": "text",
  "/app/empty.txt": "",
  "/app/unreadable.conf": "x",
  "/app/big.conf": "x".repeat(520_000),
  "/app/huge/a.conf": "x",
  "/app/conf/app.yml": "a: 1",
  "/app/conf/inner/b.yml": "b: 1",
  "/app/site/index.html": "<p>",
  "/app/site/uploads/a.png": "png",
  "/app/data/PG_VERSION": "17",
  "/app/data/cache/x": "x",
  "/app/my files/a.conf": "a",
  "/app/a,b.conf": "a",
  "/app/socket": "",
  "/shared/common.yml": "c: 1",
  "/home/me/.config/app/a.toml": "t",
};
const LINKS = { "/app/link": "/app/data", "/app/current.conf": "/app/app.conf" };
const LOCAL =
  `. ./app.conf ./run.sh ./state.db ./notes.txt ./empty.txt ./big.conf ./conf ./conf/inner
  ./conf/app.yml ./site ./site/uploads ./data ./data/cache ./link ./current.conf ./missing ./site/new
  ./missing.conf ../shared ~/.config/app /app/conf`.split(/\s+/);
const ODD = ["./my files", "./a,b.conf", "./socket", "./huge", "./unreadable.conf"];
const OF_MACHINE =
  "/srv/media /srv/media/tv /etc/localtime /dev /run/app /var/run/docker.sock /opt/docker.sock".split(
    " ",
  );
const TARGETS = "/etc/app /etc/app.conf /data /var/lib/app /srv /srv/uploads /app /in /dev".split(
  " ",
);
const TREATMENTS = ["upload", "pin", "host", "in-place"];
const TRAITS = [
  { deploy: { replicas: 2 } },
  { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } },
  { deploy: { replicas: 2 }, ports: ["8080:80"] },
  { deploy: { mode: "global" } },
  { build: "./site" },
  { "x-flotilla": { sticky: false } },
  { "x-flotilla": { sticky: true } },
  { "x-flotilla": { autoscale: { min: 1, max: 3, cpu: 50 } } },
  { secrets: ["key"], configs: ["motd"] },
  { environment: { TOKEN: "$TOKEN" } },
];

function randomOf(seed: number) {
  let count = 0;
  const next = () => createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE();
  const chance = (share: number) => next() / 2 ** 32 < share;
  const pick = (list) => list[next() % list.length];
  const some = (most: number, make) => Array.from({ length: 1 + (next() % most) }, make);
  return { chance, pick, some };
}

function filesOf(contents: Record<string, string>) {
  const resolve = (path) => LINKS[path] ?? path;
  const below = (path) => Object.keys(contents).filter((one) => `${one}/`.startsWith(`${path}/`));
  async function pack(path, rules) {
    if (path.includes("unreadable")) throw new Error("EACCES");
    if (path.includes("huge")) return undefined;
    const entries = below(resolve(path)).map((one) => contents[one]);
    return Buffer.from(JSON.stringify([rules, entries]));
  }
  return {
    resolve: async (path) => resolve(path),
    async inspect(given) {
      const path = resolve(given);
      const size = contents[path]?.length;
      const attributes = { uid: 1000, gid: 100, mode: 0o640 };
      const kind = path.endsWith("socket") ? "other" : "file";
      if (size !== undefined) return { kind, size, executable: path.endsWith(".sh"), attributes };
      const entries = below(path).map((one) => one.slice(path.length + 1).split("/")[0]);
      if (entries.length === 0) return undefined;
      return { kind: "directory", size: 0, executable: true, entries };
    },
    async read(path) {
      if (path.includes("unreadable")) throw new Error("EACCES");
      return Buffer.from(contents[resolve(path)]);
    },
    pack,
    archive: pack,
  };
}

function mountOf({ chance, pick }, sources) {
  const target = chance(0.04) ? pick(["/my dir", "/a,b", "/in/"]) : pick(TARGETS);
  if (chance(0.1)) return pick([`db:${target}`, `bound:${target}`, target]);

  const mount = { type: "bind", source: pick(sources), target, read_only: chance(0.5), bind: {} };
  if (chance(0.05)) mount.bind = { create_host_path: false };
  else if (chance(0.06)) mount.bind = { propagation: pick(["rshared", "rslave"]) };
  if (chance(0.04)) mount["x-flotilla"] = pick([{ backup: false }, { checkpoint: false }]);
  return mount;
}

function projectOf(random) {
  const { chance, pick, some } = random;
  const first = pick([...LOCAL.keys()]);
  const sources = some(4, () => pick(chance(0.1) ? ODD : chance(0.25) ? OF_MACHINE : LOCAL));
  // Neighbours in the list often contain each other.
  sources.push(...LOCAL.slice(first, first + 2));

  const services = {};
  for (const index of some(3, (_, i) => i)) {
    const volumes = some(3, () => mountOf(random, sources));
    services[`s${index}`] = { image: "localhost/a", volumes, ...(chance(0.4) && pick(TRAITS)) };
    const relations = [{ volumes_from: ["s0:ro"] }, { network_mode: "service:s0" }];
    if (index > 0 && chance(0.3)) {
      Object.assign(services[`s${index}`], pick([...relations, { profiles: ["extra"] }]));
    }
  }
  const file = {
    services,
    volumes: { db: {}, bound: { driver_opts: { type: "none", o: "bind", device: "/app/data" } } },
    secrets: { key: { file: "./notes.txt" } },
    configs: { motd: { content: "hello" } },
    "x-flotilla": { binds: {} },
  };
  return { file, sources };
}

function edit(random, { file, sources }, contents) {
  const { chance, pick } = random;
  const service = pick(Object.values(file.services));
  const mount = pick(service.volumes);
  if (chance(0.35) && mount.source) {
    const path = chance(0.05) ? "./other" : mount.source;
    file["x-flotilla"].binds[path] = chance(0.05) ? "copy" : pick(TREATMENTS);
  }
  if (chance(0.15) && mount.source) mount.read_only = !mount.read_only;
  if (chance(0.15)) service.volumes[0] = mountOf(random, sources);
  if (chance(0.3)) contents[pick(Object.keys(contents))] += "!";
}

/** Returns the records that a cluster has once a conversion is deployed, as options for the next one. */
function afterDeployment({ chance }, { services, binds }, before) {
  const deployed = services.map(({ unit, content, pod }) => {
    if (pod === undefined) return [unit, content];
    const members = services.filter((other) => other.pod?.unit === pod.unit);
    return [pod.unit, withPodContainers(pod.content, members)];
  });
  const withVolume = binds.filter(({ action, isShared }) => action === "pin" || isShared);
  const links = new Map(before.links);
  for (const { volume, inPlace, subpath, linkTarget, source } of withVolume) {
    const checkout = chance(0.2) ? "/earlier" : "";
    if (inPlace && subpath === undefined) links.set(volume, checkout + (linkTarget ?? source));
  }

  const mounts = binds.flatMap(({ source, shown, treatment, mounts }) =>
    mounts.map(({ readOnly }) => ({ source, shown, treatment, readOnly })),
  );
  const configs = services.flatMap(({ files }) => files.map(({ name }) => name));
  const overrides = services.flatMap(({ service, uploads = [] }) =>
    uploads.map((upload) => ({ ...upload, service, machine: "m1", isInEffect: chance(0.8) })),
  );
  const knownPaths = chance(0.15)
    ? { mounts: [], configs, overrides }
    : { mounts, configs, overrides: [] };
  return {
    deployed: new Map(chance(0.1) ? [] : deployed),
    existingVolumes: new Set([...before.existingVolumes, ...withVolume.map((one) => one.volume)]),
    linkedVolumes: new Set(links.keys()),
    knownPaths: chance(0.15) ? undefined : knownPaths,
    links,
  };
}

/**
 * Returns the result of each conversion of one seed: the conversion as plain data, or its error.
 * `earlier` is the converter of the first round.
 */
export async function convertGenerated(seed: number, converter, earlier = converter) {
  const random = randomOf(seed);
  const { chance, pick } = random;
  const generated = projectOf(random);
  const contents = { ...FILES };
  const place = pick(["laptop", "laptop", "only", "one of several"]);
  let state = { deployed: new Map(), existingVolumes: new Set(), links: new Map() };

  const results = [];
  for (const { loadProject, convertProject } of [earlier, converter, converter]) {
    edit(random, generated, contents);
    const load = (profiles) =>
      loadProject({
        cwd: "/app",
        files: ["-"],
        name: "shop",
        profiles,
        environment: { TOKEN: "token", HOME: "/home/me" },
        stdin: (async function* () {
          yield JSON.stringify(generated.file, undefined, 1);
        })(),
      });
    const { links, ...records } = state;
    const away = pick(["s0", "s1", "", "", ""]);
    const canRun = (service) => service !== away;
    const localMachine = { id: "m1", canRun, isOnlyChoice: () => place === "only", links };
    const files = filesOf(contents);
    const options = {
      ...records,
      files: chance(0.05) ? { ...files, archive: undefined } : files,
      fingerprint: (value) => createHash("sha256").update(value).digest("hex").slice(0, 16),
      privateVariables: "secret",
      localMachine: place === "laptop" ? undefined : localMachine,
      copiedVolumes: chance(0.1) ? records.existingVolumes : undefined,
      recreates: chance(0.1) ? () => true : undefined,
    };
    try {
      const project = await load([]);
      const wholeProject = project.disabledServices.length > 0 ? await load(["*"]) : undefined;
      const conversion = await convertProject(project, { ...options, wholeProject });
      // `compose run` converts a variant of the project, which keeps the treatments.
      const variant = chance(0.1)
        ? await convertProject(project, { ...options, binds: conversion.binds })
        : undefined;
      results.push({ conversion, variant });
      state = afterDeployment(random, conversion, state);
    } catch (error) {
      if (error.name !== "ComposeError") throw error;
      const { code, message, hint, details, refusals } = error;
      results.push({ error: { code, message, hint, details, refusals } });
    }
  }
  return results;
}

/** Returns one line for a result: the treatments or the refused keys, and a digest of all about its mounts. */
export function summaryOf({ conversion, error }): string {
  const digest = (value) =>
    createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 8);
  if (error !== undefined) {
    const keys = error.refusals.map(({ key }) => key);
    return `${digest([error.message, error.hint, error.details])} refuses ${keys.join(", ")}`;
  }

  const { services, binds, notices } = conversion;
  const lines = services.map(({ content, pod }) =>
    `${content}${pod?.content}`.match(/^(Volume|Mount|Config|Exec\w+|Sticky|Home|Follow)=.*/gm),
  );
  const reasons = binds.map(({ reason, volume }) => [reason, volume]);
  const messages = notices.map(({ key, message }) => [key, message]);
  const treatments = binds.map(({ shown, treatment }) => `${shown} ${treatment}`);
  return `${digest([lines, reasons, messages])} ${treatments.join(", ")}`.trimEnd();
}
