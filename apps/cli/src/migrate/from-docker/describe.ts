// The plan's rows for a project that moves.
import { basename } from "node:path";
import { bytes } from "../../output/times.js";
import { replicasOf } from "../cluster/projects.js";
import { layerFiles, type VolumeMove } from "../data/index.js";
import type { DockerClient } from "../docker/client.js";
import { nameOf } from "../docker/labels.js";
import { unstatableOptions } from "../plan/as-run/container-service.js";
import { counted, note, type Row, someOf } from "../plan/rows.js";
import type { Candidate } from "./examine.js";
import { socketNotes } from "./socket-access.js";

/** Says what moves, and each difference that may need action. */
export async function describe(
  docker: DockerClient,
  candidate: Candidate,
  volumes: readonly VolumeMove[],
): Promise<Row[]> {
  const { moved, location, read, pairs } = candidate;
  const { name } = moved;
  const own = volumes.filter(({ project }) => project === name);
  const size = bytes(own.reduce((sum, volume) => sum + volume.bytes, 0));
  const text = `${counted(pairs.length, "container")} and ${counted(own.length, "volume")} (${size}), from ${location.directory}`;
  const warnings = read.data.conversion.notices.filter(
    ({ kind, message }) => kind === "warning" && !message.includes("as in Docker"),
  );
  const rows: Row[] = [
    { action: "move", subject: name, text },
    ...optionNotes(candidate),
    ...fileNotes(candidate),
    ...driftNotes(candidate),
    ...resourceNotes(candidate),
    ...socketNotes(
      read.project,
      pairs.map(({ container }) => container),
    ),
    ...serviceNotes(candidate),
    ...warnings.map(({ key, message }) => note(name, `${key}: ${message}`)),
  ];

  for (const { container, service } of pairs) {
    const copied = candidate.definition.running.services.flatMap(({ name, leader }) =>
      name === service ? Object.keys(leader.copiedFiles ?? {}) : [],
    );
    const files = (await layerFiles(docker, container)).filter((path) => !copied.includes(path));
    if (files.length === 0) continue;
    const lost = `these files are only in the layer of ${nameOf(container)}, and stay there: ${someOf(files)}`;
    rows.push(
      note(
        name,
        lost,
        "if you need them, copy them with docker cp to a path that the service mounts",
      ),
    );
  }
  return rows;
}

/** Says where a project's definition comes from, if that is not simply its files. */
function fileNotes({
  moved: { name, adopted },
  definition,
  location,
  filesProblem,
}: Candidate): Row[] {
  const { sources, isGenerated } = definition;
  const rows = sources.broken.map(({ reason }) =>
    note(
      name,
      `its files do not load, so it moves as it runs: ${reason}`,
      "fix the files before you deploy them",
    ),
  );
  if (filesProblem)
    rows.push(note(name, `its files were refused, so it moves as it runs: ${filesProblem}`));
  if (isGenerated) {
    const text = `it has no Compose file, and gets ${location.files[0]}`;
    rows.push(note(name, text, "use flotilla compose in that folder; its .env has the variables"));
  }
  if (adopted?.twinName) {
    const text = `its --rm deletes the files outside its mounts at the stop; Docker keeps a copy of ${adopted.name} without --rm, with its volumes`;
    rows.push(note(name, text, "turn off any service or script that would run it again"));
  }
  return rows;
}

/**
 * Says how the files differ from the containers. It names no value, which may be secret. The notes
 * predict no later `up`, because the cluster cannot plan one before the project has moved.
 */
function driftNotes({ moved: { name }, definition }: Candidate): Row[] {
  const { running, written, isGenerated, sources } = definition;
  const rows: Row[] = [];
  for (const { name: service, files, changes, unsupported, leader } of running.services) {
    const add = (text: string, hint?: string): void =>
      void rows.push(note(name, `${service} ${text}`, hint));
    if (files && changes.length > 0)
      add(`moves as it runs, and its files differ in ${changes.join(", ")}`);
    if (leader.lacksImage)
      add("gets an image of its container's files, because Docker cannot save its own");
    if (leader.limitedPorts?.length)
      add(
        `publishes only ${leader.limitedPorts.join(", ")}, because ufw does not filter Flotilla's ports, and daemon.json does not apply to them`,
        "to open a port, give it the address 0.0.0.0 in a Compose file, and run flotilla compose up",
      );
    const lost = [...unsupported, ...unstatableOptions(leader.container)];
    if (lost.length > 0) add(`loses its present ${lost.join(", ")}, which Flotilla cannot give it`);

    if (isGenerated || written === undefined || files === written) continue;
    const own = sources.loaded.find(({ project }) => Object.hasOwn(project.services, service));
    const origin = own ? `comes from ${own.location.files.join(", ")}` : "is in no Compose file";
    add(`${origin}, so it is an orphan`, "to keep it, do not use --remove-orphans");
  }
  return rows;
}

/** Says how the files differ from the networks and volumes. */
function resourceNotes({ moved: { name }, definition }: Candidate): Row[] {
  const { changes, switched, unstated } = definition.running.resources;
  const edited = [...changes].map((resource) => {
    if (!switched.has(resource))
      return note(name, `the ${resource} moves as it is, and its definition in the files differs`);
    const text = `the ${resource} moves as it is, but its driver_opts in the files name other storage, which lacks its data; unlike Docker, Flotilla does not ignore that`;
    return note(name, text, "first give it the options of docker volume inspect, or copy the data");
  });
  const unknown = [...unstated].map((volume) => {
    const text = `the volume ${volume} moves as it is, but the files lack the driver_opts that lead to its data`;
    return note(name, text, `write the options of docker volume inspect ${volume} in the files`);
  });
  return [...edited, ...unknown];
}

function optionNotes({ moved, definition: { additions }, location, read }: Candidate): Row[] {
  const { name, remembered, profiles } = moved;
  const variables = Object.keys({ ...additions.variables, ...remembered.identity });
  const options = [
    ...(remembered.hasDefaultName ? [] : [`-p ${name}`]),
    ...(remembered.hasDefaultFiles ? [] : remembered.files.map((file) => `-f ${basename(file)}`)),
    ...remembered.envFiles.map((file) => `--env-file ${basename(file)}`),
    ...(variables.length > 0 ? [`the shell's ${someOf(variables)}`] : []),
  ];

  const rows: Row[] = [];
  if (options.length > 0)
    rows.push(note(name, `flotilla compose remembers for its folder: ${options.join(", ")}`));
  if (profiles.length > 0) rows.push(note(name, `its active profiles are ${profiles.join(", ")}`));
  if (read.machines.length > 1)
    rows.push(
      note(name, "its services are pinned to this machine, which has their ports and files"),
    );
  if (location.manager)
    rows.push(
      note(
        name,
        `its files are in the data of ${location.manager.name}`,
        "keep that data when you remove Docker",
      ),
    );
  return rows;
}

function serviceNotes({ moved, read, pairs, definition: { written } }: Candidate): Row[] {
  const rows: Row[] = [];
  const services = { ...read.project.services, ...written?.services };
  for (const [service, definition] of Object.entries(services)) {
    const add = (text: string, hint?: string): void =>
      void rows.push(note(moved.name, `${service} ${text}`, hint));
    const own = pairs.filter((pair) => pair.service === service);
    if (own.length === 0) {
      if (replicasOf(definition) > 0) add("has no container, and the move creates none");
      continue;
    }

    const isIdle = own.some(
      ({ unit }) => !moved.running.includes(unit) && !moved.completed.includes(unit),
    );
    if (isIdle) add("stays stopped");

    const pullPolicy = read.services.find((converted) => converted.service === service)?.image
      .policy;
    if (pullPolicy === "always" || pullPolicy === "build")
      add("may get a newer image at each up, because of its pull_policy");
  }
  return rows;
}
