import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import type { Client } from "@flotilla/client";
import { waitFor } from "../../src/index.js";

/** A real request about one project's resources. */
export interface ProjectRequest {
  /** The value of the route's parameter. */
  readonly name?: string;
  /** The value of its second parameter. */
  readonly id?: string;
  readonly query?: string;
  readonly body?: object;
  /** Raw bytes. They follow `body` as its first line, if there is one. */
  readonly upload?: Buffer;
  /** Prepares the request as an admin, before the project's own credential sends it. */
  readonly before?: (admin: Client) => Promise<unknown>;
  /** The error code that the handler gives the project's own credential, if it cannot succeed. */
  readonly fails?: string;
  /** A text that the project's own credential must see in the response. */
  readonly shows?: string;
  /** Set if the request names no project, so that any limited credential may send it. */
  readonly listing?: true;
}

/** What the requests upload and pull. */
export interface Material {
  /** The directory with the build context of each project's image, and a file named `note`. */
  readonly context: string;
  /** The host of a registry in which each project is granted the image of its name. */
  readonly registry: string;
  /** The ID of a machine. */
  readonly machine: string;
}

type Entry = "refused" | ((project: string, material: Material) => ProjectRequest);

const tar = (directory: string, ...names: string[]): Buffer =>
  execFileSync("tar", ["-C", directory, "-c", ...names], { maxBuffer: 2 ** 26 });

export const imageOf = (project: string): string => `localhost/${project}-web:1`;

/** A container that logs its project's name, and uses the project's volume and secret. */
function containerOf(project: string, more = "Exec=sh -c 'echo log of $P; exec sleep 999'") {
  return `[Container]
Image=${imageOf(project)}
Network=none
Entrypoint=/bin/busybox
StopSignal=KILL
${more.replace("$P", project)}
[X-Compose]
Project=${project}
Service=web
`;
}

/** The same container as another service, which each further unit of a project needs. */
export const serviceOf = (project: string, service: string, more?: string): string =>
  containerOf(project, more).replace("Service=web", `Service=${service}`);

export const webOf = (project: string): string =>
  containerOf(project).replace(
    "Network=none",
    `Network=none\nVolume=${project}_data:/data\nSecret=${project}_key`,
  );

const jobOf = (project: string, version = 1): string =>
  serviceOf(project, "job", `Exec=sleep 99${version}\n[Service]\nCPUQuota=10%\nMemoryMax=64M`);

/** Waits until a unit runs. */
export const running = (admin: Client, unit: string): Promise<unknown> =>
  waitFor(`${unit} to run`, async () =>
    (await admin.status(unit)).some(({ active }) => active === "active"),
  );

const settled = (admin: Client, unit: string): Promise<unknown> =>
  waitFor(`the rollout of ${unit}`, async () =>
    /done|reverted/.test((await admin.rollout(unit)).phase),
  );

const listing =
  (shows?: string, query?: string): Entry =>
  (p) => ({ listing: true, ...(shows && { shows: shows.replace("$P", p) }), query });
const web =
  (more: ProjectRequest = {}): Entry =>
  (p) => ({
    name: `${p}-web.service`,
    before: (admin) => running(admin, `${p}-web.service`),
    ...more,
  });
const job =
  (more: ProjectRequest = {}): Entry =>
  (p) => ({ name: `${p}-job@.service`, ...more });
const project =
  (more: ProjectRequest = {}): Entry =>
  (name) => ({ name, ...more });
const named =
  (suffix: string, more: ProjectRequest = {}): Entry =>
  (p) => ({ name: p + suffix, ...more });
/** A request about a project that follows a repository on a closed port. */
const following =
  (more: ProjectRequest = {}): Entry =>
  (name) => ({
    name,
    async before(admin) {
      await admin.git.follow(name, { url: "https://127.0.0.1:1/none.git" });
      // The deployments of other requests pause it.
      await admin.git.resume(name);
    },
    ...more,
  });
const NO_CHANGE = { request: { action: "start", services: [] } } as const;
/** A request about a deployment that has ended. */
const deployment =
  (more: ProjectRequest = {}): Entry =>
  (name) => {
    const id = randomUUID();
    const before = async (admin: Client) => {
      await admin.deployments.submit(name, id, NO_CHANGE);
      for await (const _ of admin.deployments.follow(name, id));
    };
    return { name, id, before, shows: id, ...more };
  };
/** The deployment that joins a project's queue, and then leaves it. */
const TURN = randomUUID();
const VALUE = { body: { value: btoa("value") } };

/**
 * What a limited credential may do on each route of the roles `read` and `deploy`, without the prefix
 * /flotilla/v1. The requests run in this order, and can be repeated. Each project has the unit `P-web`.
 */
export const PROJECT_OPERATIONS: Readonly<Record<string, Entry>> = {
  "GET /openapi.json": listing(),
  "GET /whoami": listing('"project":"$P"'),
  "GET /dashboard": listing(),
  "POST /login-links": listing('"code"'),
  "DELETE /logins/current": () => ({ listing: true, fails: "not-found" }),
  "POST /ca/renewal": () => ({ listing: true, body: {} }),
  "GET /cluster": listing(),
  "GET /machines": listing(),
  "GET /machines/down": listing(),
  "GET /build-settings": listing(),
  "GET /auto-update": listing(),
  "GET /git": listing(),
  "GET /git/:name": following(),
  "POST /git/:name/check": following(),
  "POST /git/:name/accept": following({
    body: { commit: "0000000", accept: [] },
    fails: "project-conflict",
  }),
  "POST /git/:name/pause": following(),
  "POST /git/:name/resume": following(),
  "GET /reports": listing("$P-web.service"),
  "GET /history": listing(),
  "GET /backup-status": listing(),
  "GET /doctor": listing(),
  "GET /events": listing("$P-web.service", "after=1&follow=false"),
  "GET /audit": listing("$P-web.service", "limit=5000"),
  "GET /units": listing("$P-web.service"),
  "GET /runs": listing(),
  "GET /states": listing("$P-web.service"),
  "GET /services": listing(),
  "GET /services/:name": named("-api", { fails: "not-allowed" }),
  "GET /network": listing(),
  "GET /ingress": listing(),
  "GET /ingress/logs": listing(),
  "GET /ingress/addresses": listing(),
  "GET /docker-socket": listing(),
  "POST /upload-writes": (p, { machine }) => ({
    listing: true,
    body: { machine, uploads: [`${p}-web.service.data-abcdef`] },
  }),
  "POST /docker-socket/plan": (p) => {
    const content = containerOf(p, "Volume=/var/run/docker.sock:/var/run/docker.sock");
    const units = [{ name: `${p}-tool.service`, content }];
    return { listing: true, body: { units }, shows: '"scope":"project"' };
  },

  "POST /images/build": (p, { context }) => ({
    body: { tags: [imageOf(p)], network: "none" },
    upload: tar(context, "."),
  }),
  "POST /images/tag": (p) => ({ body: { source: imageOf(p), target: `localhost/${p}-web:2` } }),
  "GET /images": listing("localhost/$P-web"),
  "GET /images/:reference": (p) => ({ name: imageOf(p) }),
  "GET /images/:reference/history": (p) => ({ name: imageOf(p) }),
  "DELETE /images/:reference": (p) => ({ name: `localhost/${p}-web:2` }),
  "POST /images/pull": (p, { registry }) => ({ body: { reference: `${registry}/${p}:1` } }),

  "PUT /secrets/:name": named("_spare", VALUE),
  "GET /secrets": listing("$P_key"),
  "DELETE /secrets/:name": named("_spare", { query: "force=true" }),
  "PUT /configs/:name": named("_spare", VALUE),
  "GET /configs": listing("$P_conf"),
  "GET /configs/:name": named("_conf"),
  "DELETE /configs/:name": named("_spare", { query: "force=true" }),

  "PUT /volumes/:name": named("_spare", { body: {} }),
  "POST /volumes/:name/restore": (p, { context }) => ({
    name: `${p}_spare`,
    query: "replace=true",
    upload: tar(context, "note"),
  }),
  "GET /volumes": listing("$P_data"),
  "GET /volumes/:name/archive": named("_data", { query: "live=true" }),
  "DELETE /volumes/:name": named("_spare", { query: "force=true" }),
  "DELETE /stores/:name": project(),

  "GET /units/:name": web(),
  "GET /units/:name/status": web({ shows: "log of" }),
  "GET /units/:name/journal": web({ shows: "log of" }),
  "GET /units/:name/journal/search": web({ query: "text=LOG+OF", shows: "log of" }),
  "GET /units/:name/explain": web(),
  "GET /units/:name/diff": web(),
  "GET /units/:name/processes": web({ shows: "sleep" }),
  "POST /units/:name/exec": web({ body: { argv: ["/bin/busybox", "true"] } }),
  "PUT /units/:name/archive": (p, { context }) => ({
    name: `${p}-web.service`,
    query: "path=/data",
    upload: tar(context, "note"),
  }),
  "GET /units/:name/archive": web({ query: "path=/data/note", shows: "note" }),
  "POST /units/:name/input": web({ body: {} }),
  "POST /units/:name/reattach": web({ body: { received: 0 }, fails: "not-found" }),
  "POST /units/:name/port": web({ query: "port=80", fails: "bad-request" }),
  "POST /units/:name/signal": web({ body: { signal: "SIGCONT" } }),
  "PUT /units/:name/stop-timeout": web({ body: { timeoutMs: 1_000 } }),
  "POST /units/:name/reload": web({ fails: "bad-request" }),
  "POST /units/:name/restart": web(),
  "PUT /restarts/:name": web({ body: { healthyMs: 0 } }),
  "GET /restarts/:name": web(),
  "POST /plan": (p) => ({
    body: { units: [{ name: `${p}-web.service`, content: webOf(p), desired: "inactive" }] },
  }),
  "POST /run": (p) => ({
    body: {
      name: `${p}-web-run-1`,
      image: imageOf(p),
      content: containerOf(p, "Exec=true\n[Service]\nType=oneshot"),
      remove: true,
    },
    shows: '"exitCode":0',
  }),

  "PUT /units/:name": (p) => ({
    name: `${p}-job@.service`,
    body: { content: jobOf(p), desired: "inactive", replace: true },
  }),
  "GET /units/:name/scale": job({ query: "count=1" }),
  "PUT /units/:name/scale": job({ body: { count: 1 } }),
  "PUT /autoscalers/:name": job({ body: { min: 1, max: 2, cpu: 80 } }),
  "GET /autoscalers": listing(),
  "DELETE /autoscalers/:name": job(),
  "PUT /rollouts/:name": (p) => ({
    name: `${p}-job@.service`,
    body: { content: jobOf(p, 2), healthyMs: 0 },
    before: (admin) => settled(admin, `${p}-job@.service`),
  }),
  "GET /rollouts/:name": job(),
  "GET /rollouts/:name/history": job(),
  "POST /rollouts/:name/promote": job({ fails: "unit-differs" }),
  "POST /rollouts/:name/revert": (p) => ({
    name: `${p}-job@.service`,
    before: (admin) => settled(admin, `${p}-job@.service`),
  }),
  "DELETE /units/:name": (p) => ({
    name: `${p}-job@1.service`,
    before: (admin) => settled(admin, `${p}-job@.service`),
  }),

  "GET /projects": listing('"name":"$P"'),
  "GET /projects/:name": project(),
  "POST /projects/:name/check": (p) => ({
    name: p,
    body: { units: [{ name: `${p}-web.service`, content: webOf(p) }] },
  }),
  "POST /projects/:name/resources/check": project({ body: {} }),
  "POST /projects/:name/resources": project({ body: {} }),
  "GET /projects/:name/revisions": project(),
  "GET /projects/:name/revisions/:revision/files": project({ fails: "not-found" }),
  "GET /projects/:name/paths": project(),
  "GET /projects/:name/changes": project(),
  "DELETE /projects/:name/checkpoints/:revision": project({ fails: "project-conflict" }),
  "POST /projects/:name/rollback": project({ body: { revision: 999 }, fails: "project-conflict" }),
  "POST /deployments/:name/plan": project({ body: { action: "stop" } }),
  "POST /deployments/:name/images": project({ body: {}, shows: "skipped" }),
  "POST /deployments/:name/homes": project({ body: { services: [] } }),
  "POST /deployments/:name/machines": project({ body: { services: [] } }),
  "POST /deployments/:name/one-off": project({ body: { service: "web" }, shows: "One-off" }),
  "POST /deployments/:name/pin": (p) => ({
    name: p,
    body: { unit: `${p}-web@.service`, content: webOf(p) },
    fails: "project-conflict",
  }),
  "POST /deployments/:name/destroy": project({ body: { units: [] } }),
  "POST /deployments/:name/kill": project({ body: { services: ["web"], signal: "SIGCONT" } }),
  "PUT /deployments/:name/:id/turn": project({ id: TURN, body: { ageMs: 0 }, shows: "isNext" }),
  "DELETE /deployments/:name/:id/turn": project({ id: TURN }),
  "PUT /deployments/:name/:id": deployment({ body: NO_CHANGE }),
  "POST /deployments/:name/:id/prepare": deployment({ body: {} }),
  "POST /deployments/:name/:id/start": deployment(),
  "POST /deployments/:name/:id/cancel": deployment(),
  "GET /deployments/:name/:id": deployment(),
  "GET /deployments/:name/:id/progress": deployment(),
  "GET /deployments/:name": project({ shows: "start" }),

  ...refused(`GET /metrics, GET /members, GET /alerts, GET /pools, GET /updates, GET /trust,
    GET /underlay/paths,
    POST /units/:name/move, POST /units/:name/commit, POST /path-identity, POST /volumes/:name/link,
    POST /volumes/:name/relocate, POST /docker-writers, POST /docker-volumes,
    POST /volumes/:name/move, POST /volumes/:name/promote, POST /volumes/:name/snapshots,
    GET /volume-snapshots, POST /volume-snapshots/:id/restore, DELETE /volume-snapshots/:id,
    GET /backups, POST /backups, POST /backups/verify, POST /backups/restore,
    GET /backup-restores/:id,
    GET /backup-dumps/:name, GET /backup-files, GET /backup-files/:name, POST /own-paths/check,
    PUT /networks/:name, DELETE /networks/:name, PUT /git/:name, DELETE /git/:name,
    PUT /kept-identities/:name, DELETE /kept-identities/:name,
    POST /images/push, POST /images/load, POST /images/prune,
    GET /image-archive, GET /aci, POST /aci, POST /signatures, POST /signatures/target`),
};

function refused(routes: string): Record<string, Entry> {
  return Object.fromEntries(routes.split(/,\s+/).map((route) => [route, "refused"]));
}
