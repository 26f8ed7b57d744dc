import type { PostProjectGrants, ProjectGrants } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isProjectName, type ProjectRecord } from "./records.js";
import { ownedName } from "./resources.js";

type GrantKind = keyof ProjectGrants;

/** Grants of one kind in a project. */
const GRANTS_MAX = 1_000;

const NAME = /^\w[\w.-]{0,127}$/;
const HOST = /^(?=.{1,253}$)(\*\.)?([a-z\d]([a-z\d-]*[a-z\d])?\.)*[a-z\d]([a-z\d-]*[a-z\d])?$/;

const named = (text: string): string | undefined => (NAME.test(text) ? text : undefined);
const projectNamed = (text: string): string | undefined => (isProjectName(text) ? text : undefined);

/** Each function returns the stored form of a grant, or undefined if it is invalid. */
const FORMS: Record<GrantKind, [read: (text: string) => string | undefined, example: string]> = {
  hosts: [readHost, "shop.example.com or *.example.com"],
  ports: [readPorts, "8080, 53/udp or 9000-9099"],
  volumes: [(text) => named(text) ?? readPath(text), "shared_data"],
  secrets: [named, "tls-key"],
  configs: [named, "nginx.conf"],
  networks: [named, "proxy"],
  images: [readImage, "localhost/base, without a tag"],
  copies: [projectNamed, "shop"],
  imagesFrom: [projectNamed, "staging"],
};

/** The fields of a project's grants. */
export const GRANT_KINDS: readonly GrantKind[] = Object.keys(FORMS) as GrantKind[];

/** Returns a project with changed grants and limits. Throws NodeError for an invalid change. */
export function withGrants(
  project: string,
  record: ProjectRecord,
  change: PostProjectGrants,
): ProjectRecord {
  const grants = { ...record.grants };
  for (const kind of GRANT_KINDS) {
    const all = new Set(grants[kind]);
    for (const text of change.revoke?.[kind] ?? []) {
      if (all.delete(read(kind, text))) continue;
      throw new NodeError("not-found", `cannot revoke ${singular(kind)} ${text}: no such grant`, {
        hint: `flotilla project show ${project} lists the grants; a range or wildcard is revoked as a whole`,
      });
    }
    for (const text of change.grant?.[kind] ?? []) all.add(read(kind, text));
    if (all.size > GRANTS_MAX) {
      throw new NodeError("bad-request", `a project can have grants for ${GRANTS_MAX} ${kind}`);
    }
    if (all.size > 0 || kind in grants) grants[kind] = [...all].sort();
  }
  const limits = Object.entries({ ...record.limits, ...change.limits });
  return {
    ...record,
    grants,
    limits: Object.fromEntries(limits.filter(([, one]) => one !== null)),
  };
}

/** Tells whether a grant of a host name, or of a wildcard, covers a host name. */
export function coversHost(grant: string, host: string): boolean {
  return grant === host || (grant.startsWith("*.") && host.endsWith(grant.slice(1)));
}

/** Returns the stored form of a host name, or undefined if it is invalid. */
export function readHost(text: string): string | undefined {
  const host = text.toLowerCase().replace(/\.$/, "");
  return HOST.test(host) ? host : undefined;
}

function read(kind: GrantKind, text: string): string {
  const [form, example] = FORMS[kind];
  const grant = form(text);
  if (grant !== undefined) return grant;
  throw new NodeError("bad-request", `invalid ${singular(kind)} ${JSON.stringify(text)}`, {
    hint: `write it like ${example}`,
  });
}

function singular(kind: GrantKind): string {
  return kind === "copies" || kind === "imagesFrom" ? "source project" : kind.slice(0, -1);
}

/** It lets a copy mount the path read-only. It lets no limited caller mount anything. */
function readPath(text: string): string | undefined {
  return /^\/\P{Cc}{1,4000}$/u.test(text) ? text : undefined;
}

function readPorts(text: string): string | undefined {
  const [, from, to = "", protocol = "tcp"] =
    /^(\d{1,5})(?:-(\d{1,5}))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
  const first = Number(from);
  const last = to === "" ? first : Number(to);
  if (!(first >= 1 && first <= last && last <= 65_535)) return undefined;
  return `${first}${last === first ? "" : `-${last}`}/${protocol}`;
}

/** A tag is refused, because the grant would cover the image's other tags too. */
function readImage(text: string): string | undefined {
  const isValid = tryParseReference(text) !== undefined && !/@|:[^/]*$/.test(text);
  return isValid ? ownedName("image", text) : undefined;
}

/** Tells whether an admin has granted a network to a project. Owning it is no grant. */
export function isNetworkGranted(view: ClusterView, project: string, network: string): boolean {
  return view.records.project.get(project)?.value.grants.networks.includes(network) ?? false;
}
