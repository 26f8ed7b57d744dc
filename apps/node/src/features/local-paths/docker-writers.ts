// A project must not run under Docker and Flotilla on the same data: two databases would corrupt it.
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { DockerWriter, KnownFinding, PostDockerWriters } from "@flotilla/client";
import type { ContainerSection } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import type { FeatureContext } from "../feature.js";
import { FILE_ENTRY, findVolume } from "../volumes/index.js";
import { pathWrittenBy, runningInDocker } from "./docker-containers.js";

const LOCAL_ROUTE = "POST /flotilla/v1/local/docker-writers";
const RESPONSE_MS = 3_000;

const RequestSchema = v.strictObject({
  machine: v.string(),
  project: v.string(),
  paths: v.pipe(v.array(v.string()), v.maxLength(1_000)),
});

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
  const findings: KnownFinding[] = [];
  for (const container of running.size === 0 ? [] : await runningInDocker()) {
    const { name, project, mounts } = container;
    const sections = running.get(project) ?? [];
    const report = (severity: KnownFinding["severity"], problem: string): void => {
      findings.push({
        severity,
        code: "also-runs-in-docker",
        where: name,
        what: `Docker runs this container of project ${project} on ${context.config.name}, and it ${problem}`,
        hint: `with Docker's own command, run docker update --restart no ${name} and docker stop ${name}`,
      });
    };

    const paths = sections.flatMap((section) => writablePaths(section, context));
    const path = await pathWrittenBy(container, paths);
    const volumes = sections.flatMap((section) => section.volumes.flatMap((one) => one.name ?? []));
    const volume = volumes.find((own) => mounts.some((mount) => mount.volume === own));
    if (path !== undefined) report("error", `writes to ${path}, as Flotilla's does`);
    else if (volume !== undefined) report("warning", `writes to its own copy of volume ${volume}`);
  }
  return findings;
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
    projects.set(compose.project, [...(projects.get(compose.project) ?? []), model.container]);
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
