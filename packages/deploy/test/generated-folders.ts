// Generates folders with local paths, and prepares each of them three times while it is edited.
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { podContainerFiles } from "@flotilla/units/internal";
import { errorText, printingContext } from "./context.js";

const FILES = {
  "app.conf": "a=1",
  "run.sh": "#!/bin/sh",
  "state.db": "rows",
  "notes.txt": "text",
  "empty.txt": "",
  "app.env": "WORD=first",
  "conf/app.yml": "a: 1",
  "conf/inner/b.yml": "b: 1",
  "site/index.html": "<p>",
  "site/uploads/a.png": "png",
  "data/PG_VERSION": "17",
  "data/cache/x": "x",
  "my files/a.conf": "a",
  "../shared/common.yml": "c: 1",
};
const LOCAL =
  `. ./app.conf ./run.sh ./state.db ./notes.txt ./empty.txt ./conf ./conf/inner ./conf/app.yml
  ./site ./site/uploads ./site/new ./data ./data/cache ./link ./missing ./missing.conf ../shared
  ROOT/shop/conf ROOT/shop/gone`.split(/\s+/);
const ODD = ["./my files", "./null", "./%p"];
const OF_MACHINE =
  "/srv/media /srv/media/tv /etc/localtime /dev /run/app /var/run/docker.sock /opt/docker.sock".split(
    " ",
  );
const TARGETS = "/etc/app /etc/app.conf /data /var/lib/app /srv /srv/uploads /app /in /dev".split(
  " ",
);
const TREATMENTS = ["upload", "pin", "host", "in-place"];
const TRAITS = [
  "Volume=db:/db",
  "Volume=db:/app/db",
  "EnvironmentFile=app.env",
  "Secret=key",
  "[Unit]\nAfter=u0.service",
  "[X-Flotilla]\nSticky=no",
  "[X-Flotilla]\nSticky=yes",
  "[X-Flotilla]\nMachine=b",
  "[X-Fleet]\nMachineMetadata=zone=a",
  "[X-Fleet]\nMachineMetadata=zone=b",
  "[X-Fleet]\nMachineMetadata=flotilla.machine=aaaa",
  "[X-Fleet]\nGlobal=true",
];
const TIME = new Date("2020-01-01");

function randomOf(seed: number) {
  let count = 0;
  const next = () => createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE();
  const chance = (share: number) => next() / 2 ** 32 < share;
  const pick = (list) => list[next() % list.length];
  const some = (most: number, make) => Array.from({ length: 1 + (next() % most) }, make);
  return { chance, pick, some };
}

function mountOf({ chance, pick }, sources) {
  const target = chance(0.04) ? pick(["/my dir", "/a,b", "/in/"]) : pick(TARGETS);
  const options = chance(0.15) ? [pick(["Z", "U", "rslave"])] : [];
  const source = pick(sources);
  const isLong = chance(0.15) && !/[ ,]/.test(source + target);
  return { source, target, readOnly: chance(0.5), options, isLong };
}

/** Returns containers with mounts, and the settings of their paths. */
function applicationOf(random) {
  const { chance, pick, some } = random;
  const first = pick([...LOCAL.keys()]);
  const sources = some(3, () => pick(chance(0.1) ? ODD : chance(0.3) ? OF_MACHINE : LOCAL));
  // Neighbours in the list often contain each other.
  sources.push(...LOCAL.slice(first, first + 2));

  const containers = some(3, (_, index) => ({
    name: `u${index}`,
    form: pick(["plain", "plain", "plain", "plain", "pod", "pod", "template", "spread"]),
    mounts: some(3, () => mountOf(random, sources)),
    traits: chance(0.6) ? some(2, () => pick(TRAITS)).sort() : [],
  }));
  const ofPod = chance(0.5) ? [{ ...mountOf(random, sources), options: [], isLong: false }] : [];
  return { sources, containers, ofPod, settings: new Map(), contents: { ...FILES } };
}

function edit(random, { sources, containers, settings, contents }) {
  const { chance, pick } = random;
  const { mounts } = pick(containers);
  const mount = pick(mounts);
  // A setting would make the planner read a path of the machine that runs the test.
  if (chance(0.35) && !OF_MACHINE.includes(mount.source)) {
    settings.set(chance(0.05) ? "./other" : mount.source, chance(0.05) ? "copy" : pick(TREATMENTS));
  }
  if (chance(0.15)) mount.readOnly = !mount.readOnly;
  if (chance(0.15)) mounts[0] = mountOf(random, sources);
  if (chance(0.3)) contents[pick(Object.keys(contents))] += "1";
}

function unitFilesOf({ containers, ofPod, settings }) {
  function lineOf({ source, target, readOnly, options, isLong }) {
    if (isLong) return `Mount=type=bind,src=${source},dst=${target}${readOnly ? ",ro" : ""}`;
    const all = readOnly ? ["ro", ...options] : options;
    return `Volume=${source}:${target}${all.length > 0 ? ":" : ""}${all}`;
  }

  const files = {};
  for (const { name, form, mounts, traits } of containers) {
    const lines = ["[Container]", "Image=localhost/a", ...mounts.map(lineOf)];
    if (form === "pod") {
      files["both.pod"] = ["[Pod]", ...ofPod.map(lineOf)].join("\n");
      lines.push("Pod=both.pod", ...traits.filter((trait) => !trait.startsWith("[")));
    } else lines.push(...traits);

    const isTemplate = form === "template" || form === "spread";
    if (isTemplate) {
      const instances = `${name}@1.service${form === "spread" ? "" : ` ${name}@2.service`}`;
      files[`${name}-all.target`] = `[Unit]\nWants=${instances}`;
    }
    if (form === "spread") lines.push("[X-Fleet]", `Conflicts=${name}@*`);
    if (name === "u0") {
      lines.push("[X-Folder]", ...[...settings].map(([path, value]) => `Bind=${path} ${value}`));
    }
    files[`${name}${isTemplate ? "@" : ""}.container`] = lines.join("\n");
  }
  return files;
}

/** Returns the files of a seed's folder, by path. `ROOT/shop` in them stands for the folder. */
export function generatedFiles(seed: number): Record<string, string> {
  const random = randomOf(seed);
  const application = applicationOf(random);
  edit(random, application);
  return { ...application.contents, ...unitFilesOf(application) };
}

/** Writes files below `root`/shop, with the same modes and times in every run. */
function writeFiles(root: string, files: Record<string, string>): string {
  const directory = join(root, "shop");
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, text.replaceAll("ROOT", root));
  }
  for (const name of ["", ...fs.readdirSync(root, { recursive: true })]) {
    const path = join(root, name);
    const stats = fs.lstatSync(path);
    fs.lutimesSync(path, TIME, TIME);
    if (stats.isSymbolicLink()) continue;
    fs.chmodSync(path, stats.isDirectory() || name.endsWith(".sh") ? 0o755 : 0o644);
  }
  return directory;
}

/** Empties `root`, and gives it the links that the generated mounts name. */
function resetRoot(root: string): void {
  fs.rmSync(root, { recursive: true, force: true });
  fs.mkdirSync(join(root, "shop"), { recursive: true });
  fs.symlinkSync("data", join(root, "shop/link"));
  fs.symlinkSync("/dev/null", join(root, "shop/null"));
}

/** Returns a cluster in memory. `events` gets each change. */
function clusterOf({ chance, pick }, events: string[]) {
  const machines = ["a", "b", "c"].slice(0, pick([1, 2, 3])).map((name) => ({
    id: name.repeat(32),
    name,
    ip: "192.0.2.1",
    availability: "active",
    capabilities: ["containers", "secrets", "path-treatments"],
  }));
  // The volume db is the folder's own, also where it exists before the first round.
  const files = new Set(["compose.shop.key", "shop.db.folder-volume"]);
  const state = { units: [], volumes: [], files };

  const modelOf = ({ unit, content }) =>
    loadUnit(unit.replace("@.", "@1."), parseUnitFile(content)).unit;
  function allowedFor(service) {
    const { fleet, flotilla } = modelOf(service);
    const rules = [...fleet.machineMetadata, ["flotilla.name", flotilla.machines]];
    const allowed = machines.filter(({ id, name }) => {
      const facts = { zone: name, "flotilla.name": name, "flotilla.machine": id };
      return rules.every(([key, values]) => !facts[key] || !values || values.includes(facts[key]));
    });
    return allowed.map(({ id }) => id);
  }
  function homes(services) {
    const volumesOf = (service) =>
      modelOf(service).container?.volumes.map(({ name }) => name) ?? [];
    const homeOf = (volume) => {
      const tied = new Set([volume]);
      const users = () => services.filter((one) => volumesOf(one).some((name) => tied.has(name)));
      for (const _ of services) for (const name of users().flatMap(volumesOf)) tied.add(name);
      const suiting = machines.findLast(({ id }) =>
        users().every((user) => allowedFor(user).includes(id)),
      );
      return state.volumes.find(({ name }) => tied.has(name))?.machine ?? suiting?.id;
    };
    return Object.fromEntries(services.flatMap(volumesOf).map((name) => [name, homeOf(name)]));
  }
  function putVolume(name, machine, path?) {
    const machineName = machine[0];
    const id = `${"z".repeat(10)}${state.volumes.length}`;
    state.volumes = state.volumes.filter((volume) => volume.name !== name);
    state.volumes.push({ name, id, machine, machineName, path, state: "available", units: [] });
    return { machine };
  }
  if (chance(0.3)) putVolume("db", pick(machines).id);

  const api = {
    cluster: async () => ({ machine: machines[0].id }),
    machines: async () => machines,
    downMachines: async () => [],
    units: async () => state.units,
    findUnit: async (name) => state.units.find((unit) => unit.name === name),
    projects: { list: async () => [], get: async () => ({}) },
    deployments: {
      allowedMachines: async (_, { services }) =>
        Object.fromEntries(services.map((service) => [service.unit, allowedFor(service)])),
      homes: async (_, { services }) => homes(services),
    },
    secrets: {
      list: async () => [...state.files].map((name) => ({ name, units: ["any.service"] })),
      readConfig: async () => Buffer.from("key"),
      async set(kind, name) {
        events.push(`store ${kind} ${name}`);
        state.files.add(name);
      },
    },
    volumes: {
      list: async () => state.volumes,
      projectPaths: async () => ({ mounts: [], storedFiles: [], overrides: [], edits: [] }),
      async identify({ path }) {
        const { dev, ino } = fs.statSync(path, { bigint: true });
        return { identity: `${dev}:${ino}` };
      },
      checkOwnPaths: async ({ paths }) => void events.push(`check ${paths}`),
      uploadWrites: async () => [],
      async link(name, { machine, path }) {
        events.push(`link ${name} to ${path} on ${machine[0]}`);
        putVolume(name, machine, path);
      },
      async relocate(name, relocation) {
        events.push(`relocate ${name} ${JSON.stringify(relocation)}`);
        const { machine } = state.volumes.find((volume) => volume.name === name);
        putVolume(name, machine, relocation.path);
        return { kept: "kept" };
      },
      async restore(name, archive, { machine }) {
        for await (const _ of archive);
        events.push(`fill ${name} on ${machine?.[0]}`);
        return putVolume(name, machine ?? machines[0].id);
      },
    },
  };
  return { api, state };
}

function deployedUnitsOf(units) {
  return units.flatMap(({ name, content, desired }) => {
    const own = { name, content, desired, folder: "shop", target: "a".repeat(32) };
    const containers = podContainerFiles(parseUnitFile(content)).map(({ file, content }) => ({
      ...own,
      name: file.replace(".container", ".service"),
      content,
      pod: name,
    }));
    return [own, ...containers];
  });
}

/** Returns all that one seed's commands print, change and deploy. The folder is written below `root`. */
export async function prepareGenerated(seed: number, root: string, prepareFolder) {
  const random = randomOf(seed);
  const application = applicationOf(random);
  const events = [];
  const { api, state } = clusterOf(random, events);
  // 0.6.0 has no such warning.
  const isComparable = (text) => !text.includes("The folder lies in a writable mount");
  const print = (text) => void (isComparable(text) && events.push(text.trimEnd()));
  const isOnMachine = random.chance(0.6);
  resetRoot(root);

  for (const round of [1, 2, 3]) {
    edit(random, application);
    if (random.chance(0.05)) fs.rmSync(join(root, "shop/data"), { recursive: true, force: true });
    const directory = writeFiles(root, { ...application.contents, ...unitFilesOf(application) });
    api.hasLocalSocket = random.chance(0.1) ? !isOnMachine : isOnMachine;
    print(`# round ${round}`);
    try {
      const prepared = await prepareFolder(printingContext(api, print), directory);
      for (const row of prepared.pathRows) print(row.join(" | "));
      await prepared.provide();
      for (const { name, content } of prepared.units) print(`## ${name}\n${content}`);
      state.units = deployedUnitsOf(prepared.units);
    } catch (error) {
      print(errorText(error));
    }
  }
  return events.join("\n");
}

/** Returns one line for each round: its treatments, and a digest of all that is the same on every computer. */
export function summaryOf(transcript: string): string[] {
  const portable = transcript
    .replaceAll(/[^\s=,"]*flotilla-generated-\w+/g, "ROOT")
    .replaceAll(/[0-9a-f]{16}\b/g, "HASH")
    .replaceAll(/uid=\d+,gid=\d+/g, "OWNER");
  return portable
    .split(/^# round \d$/m)
    .slice(1)
    .map((round) => {
      const digest = createHash("sha256").update(round).digest("hex").slice(0, 8);
      const rows = round.match(/^\w+ \| [^|]*(?= \|)|^flotilla: .*/gm) ?? [];
      return `${digest} ${rows.join(", ").replaceAll(" |", "")}`.trimEnd();
    });
}
