import type {
  PostDeployment,
  ProjectDetail,
  ProjectInfo,
  ProjectResourceKind,
} from "@flotilla/client";
import { PROJECT_RESOURCE_KINDS } from "@flotilla/client/internal";
import { renderDefinition } from "@flotilla/units/internal";
import * as v from "valibot";
import { isReader } from "../../api/auth/readers/index.js";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { flagOption, numberOption } from "../../api/query.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { isFolderProject, storedDeclaration } from "./declaration/read.js";
import { GRANT_KINDS } from "./grants.js";
import { unknownProject } from "./project-writer.js";
import { isProjectName } from "./records.js";
import { type RemovalOptions, removeProject } from "./removal.js";
import { compareRevisions, groupsOfRevision } from "./revisions/changes.js";
import { type VersionSource, withImageVersions } from "./revisions/image-versions.js";
import type { Revocations } from "./revocations.js";
import { sourceInfoOf } from "./sources/records.js";

type RoutesOptions = RemovalOptions & {
  readonly revocations: Revocations;
  readonly versionSources?: readonly VersionSource[];
};

/** A list of names in a request. */
export const names: v.GenericSchema<string[]> = v.pipe(
  v.array(v.pipe(v.string(), v.maxLength(512))),
  v.maxLength(5_000),
);
const grants = v.exactOptional(v.record(v.picklist(GRANT_KINDS), names));
const resources = v.exactOptional(v.record(v.picklist(PROJECT_RESOURCE_KINDS), names));
const positive = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const limit = v.exactOptional(v.nullable(positive));

const RevisionNumber = v.pipe(
  v.string(),
  v.digits("must be the number of a revision"),
  v.transform(Number),
);
const GrantsSchema = v.strictObject({
  grant: grants,
  revoke: grants,
  limits: v.exactOptional(v.strictObject({ cpu: limit, memory: limit })),
});
/** The resources that a project defines and uses. */
export const DeploymentSchema: v.GenericSchema<unknown, PostDeployment> = v.object({
  defines: resources,
  external: resources,
});

/** Workers do not follow the records of projects. */
const MANAGER = { manager: true };

/** Adds the routes of projects and their revisions. */
export function projectRoutes(router: Router, options: RoutesOptions): void {
  const { writer, revisions } = options;
  router
    .on(
      "GET /flotilla/v1/projects",
      ({ response, query }) => sendJson(response, 200, list(flagOption(query, "folders"), options)),
      MANAGER,
    )
    .on(
      "GET /flotilla/v1/projects/:name",
      (call) => sendJson(call.response, 200, detail(nameOf(call), options)),
      MANAGER,
    )
    .on("PUT /flotilla/v1/projects/:name", async (call) => {
      await writer.create([nameOf(call)]);
      sendJson(call.response, 200, detail(nameOf(call), options));
    })
    .on("DELETE /flotilla/v1/projects/:name", async (call) => {
      await removeProject(nameOf(call), options);
      call.response.writeHead(204).end();
    })
    .on("POST /flotilla/v1/projects/:name/grants", async (call) => {
      const change = checked(GrantsSchema, await readJson(call.request));
      await writer.changeGrants(nameOf(call), change);
      sendJson(call.response, 200, detail(nameOf(call), options, change.revoke?.images));
    })
    .on(
      "GET /flotilla/v1/projects/:name/revisions",
      async (call) => {
        const isBrief = flagOption(call.query, "brief");
        const project = nameOf(call);
        const listed = await revisions.list(project, isBrief);
        const [versionOf] = flagOption(call.query, "versions")
          ? (options.versionSources ?? [])
          : [];
        sendJson(
          call.response,
          200,
          versionOf ? await withImageVersions(project, listed, versionOf) : listed,
        );
      },
      MANAGER,
    )
    .on(
      "GET /flotilla/v1/projects/:name/revisions/:revision/files",
      async (call) => {
        const [project, number] = [
          nameOf(call),
          checked(RevisionNumber, call.parameters["revision"]),
        ];
        const groups = groupsOfRevision(project, await revisions.all(project), number);
        const files = groups.map(({ name, service, definition }) => ({
          unit: name,
          service,
          content: renderDefinition(definition),
        }));
        sendJson(call.response, 200, files);
      },
      MANAGER,
    )
    .on(
      "GET /flotilla/v1/projects/:name/changes",
      async (call) => {
        const [from, to] = [numberOption(call.query, "from"), numberOption(call.query, "to")];
        const name = nameOf(call);
        const known = await revisions.all(name);
        // Without `from`, the question is what one revision has asked for, even if that was reverted.
        const asked = from === undefined ? (to ?? known.at(-1)?.revision) : undefined;
        const kept = known.map((one) => (one.revision === asked ? one.requested : one));
        const options = { from, to, isForReader: isReader(call.caller) };
        sendJson(call.response, 200, compareRevisions(name, kept, options));
      },
      MANAGER,
    );
}

/** Returns the project that the path names. */
export function nameOf({ parameters: { name = "" } }: Pick<Call, "parameters">): string {
  if (isProjectName(name)) return name;
  throw new NodeError("bad-request", `invalid project name ${JSON.stringify(name)}`, {
    hint: 'use lowercase letters, digits, "-" and "_", and start with a letter or a digit',
  });
}

/** Lists folders only on request. */
function list(withFolders: boolean, options: RoutesOptions): ProjectInfo[] {
  const services = servicesByProject(options);
  return [...options.view.records.project.keys()]
    .sort()
    .map((name) => info(name, services, options))
    .filter(({ isFolder }) => withFolders || !isFolder);
}

function servicesByProject({ view, models }: RoutesOptions): Map<string, Set<string>> {
  const services = new Map<string, Set<string>>();
  for (const [name, { value }] of view.units) {
    const { project, service = "" } = models.get(name, value).compose ?? {};
    if (project) services.getOrInsert(project, new Set()).add(service);
  }
  return services;
}

function info(
  name: string,
  services: ReadonlyMap<string, ReadonlySet<string>>,
  options: RoutesOptions,
): ProjectInfo {
  const { ownership } = options;
  const record = ownership.project(name);
  if (record === undefined) throw unknownProject(name);
  const { createdAt, revision, grants, limits } = record;
  const own = [...(services.get(name) ?? [])].sort();
  const { from, allowEgress = false, expiresAt } = ownership.copy(name) ?? {};
  const copy = from && { copy: { from, allowEgress, ...(expiresAt && { expiresAt }) } };
  const source = storedDeclaration(name, options)?.applied.source;
  const isFolder = isFolderProject(name, options);
  return {
    name,
    createdAt,
    services: own,
    ...(revision && { revision }),
    grants,
    limits,
    ...copy,
    ...(isFolder && { isFolder }),
    ...(source && { source: sourceInfoOf(source) }),
  };
}

function detail(name: string, options: RoutesOptions, revokedImages?: string[]): ProjectDetail {
  const owns: { [K in ProjectResourceKind]?: string[] } = {};
  const reserved: string[] = [];
  for (const id of options.writer.owned(name)) {
    const [kind, resource = ""] = id.split(/\/(.*)/) as [ProjectResourceKind, string];
    owns[kind] = [...(owns[kind] ?? []), resource];
    if (!options.ownership.exists(kind, resource)) reserved.push(id);
  }
  const grantors = Object.keys(options.ownership.project(name)?.granted ?? {}).flatMap((id) => {
    const owner = options.view.records.owner.get(id)?.value.project;
    return owner === undefined || owner === name ? [] : [[id, owner]];
  });
  const revoked = options.revocations.uses(name, revokedImages);
  return {
    ...info(name, servicesByProject(options), options),
    owns,
    ...(reserved.length > 0 && { reserved }),
    ...(grantors.length > 0 && { grantOwners: Object.fromEntries(grantors) }),
    ...(revoked.length > 0 && { revoked }),
  };
}
