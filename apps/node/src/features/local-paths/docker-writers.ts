// A project must not run under Docker and Flotilla on the same data: two databases would corrupt it.
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { DockerWriter, KnownFinding, PostDockerWriters } from "@flotilla/client";
import type { Footprint } from "@flotilla/internal/docker-guard";
import type { ContainerSection } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import type { FeatureContext } from "../feature.js";
import { FILE_ENTRY, findVolume } from "../volumes/index.js";
import { type DockerContainer, pathWrittenBy, runningInDocker } from "./docker-containers.js";
import { movedFootprints } from "./docker-guard.js";

const LOCAL_ROUTE = "POST /flotilla/v1/local/docker-writers";
const RESPONSE_MS = 3_000;

const RequestSchema = v.strictObject({
  machine: v.string(),
  project: v.string(),
  paths: v.pipe(v.array(v.string()), v.maxLength(1_000)),
});

/** The data to which a project's containers write on this machine. */
interface ProjectData {
  readonly project: string;
  readonly paths: readonly string[];
  readonly volumes: readonly string[];
  /** Present if the project has moved from this machine's Docker. */
  readonly footprint: Footprint | undefined;
}

interface Conflict {
  readonly severity: KnownFinding["severity"];
  /** Continues a sentence about Docker's container. */
  readonly problem: string;
}

/** Adds the routes by which `up` finds the containers of Docker that write to a project's paths. */
export function dockerWriterRoutes(router: Router, { machineId, peers }: FeatureContext): void {
  router
    .on("POST /flotilla/v1/docker-writers", async ({ request, response, signal }) => {
      const body = checked(RequestSchema, await readJson(request));
      const forwarded = { route: LOCAL_ROUTE, body, signal, timeoutMs: RESPONSE_MS } as const;
      const writers =
        body.machine === machineId
          ? await findWriters(body)
          : ((await json(await peers.open(body.machine, forwarded))) as DockerWriter[]);
      sendJson(response, 200, writers);
    })
    .on(LOCAL_ROUTE, async ({ request, response }) => {
      sendJson(response, 200, await findWriters(checked(RequestSchema, await readJson(request))));
    });
}

async function findWriters({ project, paths }: PostDockerWriters): Promise<DockerWriter[]> {
  const writers: DockerWriter[] = [];
  for (const container of await runningInDocker()) {
    const path = container.project === project && (await pathWrittenBy(container, paths));
    if (path) writers.push({ container: container.name, path });
  }
  return writers;
}

/** Reports the containers of Docker that write to the data of a project that runs on this machine. */
export async function dockerWriterFindings(context: FeatureContext): Promise<KnownFinding[]> {
  const running = runningProjects(context);
  if (running.size === 0) return [];
  const containers = await runningInDocker();
  if (containers.length === 0) return [];

  const footprints = await movedFootprints();
  const findings: KnownFinding[] = [];
  for (const [project, sections] of running) {
    const data = {
      project,
      paths: sections.flatMap((section) => writablePaths(section, context)),
      volumes: sections.flatMap((section) => section.volumes.flatMap((one) => one.name ?? [])),
      footprint: footprints.get(project),
    };
    for (const container of containers) {
      const conflict = await findConflict(container, data);
      if (conflict === undefined) continue;
      const { name } = container;
      const relation = container.project === project ? "of" : "beside";
      findings.push({
        severity: conflict.severity,
        code: "also-runs-in-docker",
        where: name,
        what: `Docker runs this container ${relation} project ${project} on ${context.config.name}, and it ${conflict.problem}`,
        hint: `turn off any service or job that starts it; with Docker's own command, run docker update --restart no ${name} and docker stop ${name}`,
      });
    }
  }
  return findings;
}

/** Returns the way in which a container of Docker conflicts with a project that Flotilla runs, if it does. */
export async function findConflict(
  container: DockerContainer,
  { project, paths, volumes, footprint }: ProjectData,
): Promise<Conflict | undefined> {
  const hasMovedName = footprint?.names.includes(container.name) === true;
  const isCopy = container.project === project || hasMovedName;
  const isNewcomer = footprint !== undefined && !footprint.sharers.includes(container.name);
  if (!isCopy && !isNewcomer) return undefined;

  const path = await pathWrittenBy(container, paths);
  if (path !== undefined) {
    // Another application may share a folder on purpose.
    const severity = isCopy ? "error" : "warning";
    return { severity, problem: `writes to ${path}, as Flotilla's does` };
  }
  const volume = volumes.find((own) => container.mounts.some((mount) => mount.volume === own));
  if (volume !== undefined)
    return { severity: "warning", problem: `writes to its own copy of volume ${volume}` };
  if (hasMovedName) return { severity: "warning", problem: "has the name of a moved container" };
  return undefined;
}

/** Returns the containers that run on this machine, by project. */
function runningProjects({
  view,
  models,
  machineId,
}: FeatureContext): Map<string, ContainerSection[]> {
  const projects = new Map<string, ContainerSection[]>();
  for (const [name, states] of view.states) {
    const unit = view.units.get(name);
    if (unit === undefined || !states.get(machineId)?.value.mainPid) continue;
    const { model, compose } = models.get(name, unit.value);
    if (compose === undefined || model?.container === undefined) continue;
    projects.getOrInsert(compose.project, []).push(model.container);
  }
  return projects;
}

function writablePaths({ binds, volumes }: ContainerSection, context: FeatureContext): string[] {
  const linked = volumes.flatMap(({ name, readOnly, subpath = "" }) => {
    const path = name && !readOnly && findVolume(context, name, context.machineId)?.path;
    return path ? join(path, subpath === FILE_ENTRY ? "" : subpath) : [];
  });
  return [...linked, ...binds.flatMap(({ source, readOnly }) => (readOnly ? [] : source))];
}
