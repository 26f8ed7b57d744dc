import type { Route, Routes } from "@flotilla/client";
import type { Check } from "./checks.js";
import * as check from "./checks.js";
import * as show from "./filters.js";
import type { Scope } from "./scope.js";

/** The routes that the roles `read` and `deploy` can call. An admin is never limited. */
export type UserRoute = {
  [R in Route]: Routes[R]["role"] extends "read" | "deploy" ? R : never;
}[Route];

type ResultOf<Line> = Line extends { type: "done"; result: infer Result } ? Result : never;

/** A route's JSON body, the result of its job, or one of its events. */
type Sent<R extends Route> = Routes[R] extends { stream: "application/x-ndjson" }
  ? ResultOf<Routes[R]["gives"]>
  : Routes[R]["gives"];

/** A route's rule for limited callers: `check` runs before the handler, and `show` on its response. */
export type Rule<T> =
  "refused" | { readonly check?: Check; readonly show?: (value: T, scope: Scope) => T | undefined };

/** The response says nothing about any project. */
const OPEN = {};
/** The handler works on the images of `caller.project`. */
const IMAGE = {};
const OWN_UNIT = { check: check.ownUnit };
const OWN_ROLLOUT = { check: check.ownRecord("rollout") };
const OWN_PROJECT = { check: check.ownProject };
const DEPLOYMENT = { ...OWN_PROJECT, show: show.deployment };
const ENTRY = { check: check.entry };

/** The rules of all routes. A new route is a type error until it has one. */
export const RULES: { readonly [R in UserRoute]: Rule<Sent<R>> } = {
  "GET /metrics": "refused",
  "GET /flotilla/v1/openapi.json": OPEN,
  "GET /flotilla/v1/whoami": OPEN,
  "GET /flotilla/v1/dashboard": OPEN,
  // A link is limited to its maker's project.
  "POST /flotilla/v1/login-links": OPEN,
  "DELETE /flotilla/v1/logins/current": OPEN,
  "POST /flotilla/v1/ca/renewal": OPEN,
  "GET /flotilla/v1/cluster": { show: show.cluster },
  "GET /flotilla/v1/machines": OPEN,
  "GET /flotilla/v1/machines/down": OPEN,
  "GET /flotilla/v1/members": "refused",
  "GET /flotilla/v1/underlay/paths": "refused",
  "GET /flotilla/v1/reports": { show: show.reports },
  "GET /flotilla/v1/doctor": { show: show.diagnosis },
  "GET /flotilla/v1/events": { show: show.event },
  // The handler selects the entries of `caller.project`.
  "GET /flotilla/v1/audit": {},
  // The handler selects the units of `caller.project`.
  "GET /flotilla/v1/history": {},
  "GET /flotilla/v1/alerts": "refused",
  "GET /flotilla/v1/pools": "refused",
  "GET /flotilla/v1/updates": "refused",

  "GET /flotilla/v1/projects": {
    show: (all, { project }) => all.filter(({ name }) => name === project),
  },
  "GET /flotilla/v1/projects/:name": OWN_PROJECT,
  "POST /flotilla/v1/projects/:name/check": OWN_PROJECT,
  "POST /flotilla/v1/projects/:name/resources/check": OWN_PROJECT,
  "POST /flotilla/v1/projects/:name/resources": OWN_PROJECT,
  "GET /flotilla/v1/projects/:name/revisions": OWN_PROJECT,
  "GET /flotilla/v1/projects/:name/revisions/:revision/files": OWN_PROJECT,
  // No override applies to a limited caller's units.
  "GET /flotilla/v1/projects/:name/paths": {
    ...OWN_PROJECT,
    show: (paths) => ({ ...paths, overrides: [] }),
  },
  "GET /flotilla/v1/projects/:name/changes": OWN_PROJECT,
  "POST /flotilla/v1/projects/:name/rollback": OWN_PROJECT,
  "DELETE /flotilla/v1/projects/:name/checkpoints/:revision": OWN_PROJECT,
  "GET /flotilla/v1/deployments/:name": {
    ...OWN_PROJECT,
    show: (all, scope) => all.map((one) => show.deployment(one, scope)),
  },
  "POST /flotilla/v1/deployments/:name/plan": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/images": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/homes": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/machines": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/one-off": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/pin": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/destroy": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/kill": OWN_PROJECT,
  "PUT /flotilla/v1/deployments/:name/:id/turn": OWN_PROJECT,
  "DELETE /flotilla/v1/deployments/:name/:id/turn": OWN_PROJECT,
  "POST /flotilla/v1/deployments/:name/:id/prepare": DEPLOYMENT,
  "PUT /flotilla/v1/deployments/:name/:id": {
    ...OWN_PROJECT,
    show: (result, scope) => ({ ...result, deployment: show.deployment(result.deployment, scope) }),
  },
  "POST /flotilla/v1/deployments/:name/:id/start": DEPLOYMENT,
  "POST /flotilla/v1/deployments/:name/:id/cancel": DEPLOYMENT,
  "GET /flotilla/v1/deployments/:name/:id": DEPLOYMENT,
  "GET /flotilla/v1/deployments/:name/:id/progress": DEPLOYMENT,
  "GET /flotilla/v1/git": {
    show: (all, scope) => all.filter(({ project }) => project === scope.project),
  },
  "GET /flotilla/v1/git/:name": OWN_PROJECT,
  // The settings decide what the leader's network and an admin's key or token are used for.
  "PUT /flotilla/v1/git/:name": "refused",
  "DELETE /flotilla/v1/git/:name": "refused",
  "POST /flotilla/v1/git/:name/pause": OWN_PROJECT,
  "POST /flotilla/v1/git/:name/resume": OWN_PROJECT,
  "POST /flotilla/v1/git/:name/check": OWN_PROJECT,
  "POST /flotilla/v1/git/:name/accept": OWN_PROJECT,
  "DELETE /flotilla/v1/stores/:name": OWN_PROJECT,
  "GET /flotilla/v1/docker-socket": {
    show: (info, scope) => ({
      ...info,
      users: info.users.filter(({ unit }) => scope.hasUnit(unit)),
      grants: (info.grants ?? []).filter(({ project }) => project === scope.project),
    }),
  },
  // The handler answers a limited caller from the files alone.
  "POST /flotilla/v1/docker-socket/plan": {},

  "GET /flotilla/v1/units": {
    show: (all, scope) =>
      all.filter(({ name }) => scope.hasUnit(name)).map((unit) => show.unit(unit, scope)),
  },
  "GET /flotilla/v1/runs": {
    show: (all, scope) => all.filter(({ unit }) => scope.hasUnit(unit)),
  },
  "GET /flotilla/v1/states": {
    show: (all, scope) => all.filter(({ name }) => scope.hasUnit(name)),
  },
  "GET /flotilla/v1/units/:name": { ...OWN_UNIT, show: show.unit },
  "PUT /flotilla/v1/units/:name": {
    check: check.putUnit,
    show: (result, scope) => ({ ...result, unit: show.unit(result.unit, scope) }),
  },
  "DELETE /flotilla/v1/units/:name": OWN_UNIT,
  "GET /flotilla/v1/units/:name/status": { ...OWN_UNIT, show: show.status },
  "GET /flotilla/v1/units/:name/explain": { ...OWN_UNIT, show: show.explanation },
  "GET /flotilla/v1/units/:name/journal": { check: check.journal },
  "GET /flotilla/v1/units/:name/journal/search": { check: check.journal },
  "POST /flotilla/v1/units/:name/reload": OWN_UNIT,
  "POST /flotilla/v1/units/:name/restart": OWN_UNIT,
  "POST /flotilla/v1/units/:name/signal": OWN_UNIT,
  "PUT /flotilla/v1/units/:name/stop-timeout": OWN_UNIT,
  "GET /flotilla/v1/units/:name/processes": OWN_UNIT,
  "GET /flotilla/v1/units/:name/diff": OWN_UNIT,
  "POST /flotilla/v1/units/:name/exec": ENTRY,
  "POST /flotilla/v1/units/:name/input": ENTRY,
  "POST /flotilla/v1/units/:name/reattach": ENTRY,
  "POST /flotilla/v1/units/:name/port": ENTRY,
  "GET /flotilla/v1/units/:name/archive": ENTRY,
  "PUT /flotilla/v1/units/:name/archive": ENTRY,
  "POST /flotilla/v1/units/:name/move": "refused",
  "POST /flotilla/v1/run": { check: check.oneOff },
  "POST /flotilla/v1/plan": { check: check.plan, show: show.plan },

  "GET /flotilla/v1/rollouts/:name": { ...OWN_ROLLOUT, show: show.reason },
  "PUT /flotilla/v1/rollouts/:name": { ...OWN_UNIT, show: show.reason },
  "GET /flotilla/v1/rollouts/:name/history": OWN_ROLLOUT,
  "POST /flotilla/v1/rollouts/:name/promote": { ...OWN_ROLLOUT, show: show.reason },
  "POST /flotilla/v1/rollouts/:name/revert": { check: check.revert, show: show.reason },
  "GET /flotilla/v1/restarts/:name": {
    check: check.ownRecord("rolling restart"),
    show: show.reason,
  },
  "PUT /flotilla/v1/restarts/:name": { ...OWN_UNIT, show: show.reason },
  "GET /flotilla/v1/units/:name/scale": { check: check.ownOrNewUnit },
  "PUT /flotilla/v1/units/:name/scale": { check: check.instances("count") },
  "GET /flotilla/v1/autoscalers": {
    show: (all, scope) => all.filter(({ template }) => scope.hasUnit(template)),
  },
  "PUT /flotilla/v1/autoscalers/:name": { check: check.instances("min", "max") },
  "DELETE /flotilla/v1/autoscalers/:name": { check: check.ownRecord("autoscaler") },

  "GET /flotilla/v1/services": {
    show: (all, scope) => all.filter(({ service }) => scope.hasService(service)),
  },
  "GET /flotilla/v1/services/:name": { check: check.ownService },
  "GET /flotilla/v1/network": { show: show.network },
  "PUT /flotilla/v1/networks/:name": "refused",
  "DELETE /flotilla/v1/networks/:name": "refused",
  "PUT /flotilla/v1/kept-identities/:name": "refused",
  "DELETE /flotilla/v1/kept-identities/:name": "refused",
  "GET /flotilla/v1/ingress": { show: show.ingress },
  // The handler selects the requests of the routes of `caller.project`.
  "GET /flotilla/v1/ingress/logs": {},
  "GET /flotilla/v1/ingress/addresses": { show: show.addresses },

  "GET /flotilla/v1/secrets": { show: show.secrets("secret") },
  "PUT /flotilla/v1/secrets/:name": { check: check.claimed("secret"), show: show.secret },
  "DELETE /flotilla/v1/secrets/:name": { check: check.own("secret") },
  "GET /flotilla/v1/configs": { show: show.secrets("config") },
  "GET /flotilla/v1/configs/:name": { check: check.usable("config") },
  "PUT /flotilla/v1/configs/:name": { check: check.claimed("config"), show: show.secret },
  "DELETE /flotilla/v1/configs/:name": { check: check.own("config") },

  "GET /flotilla/v1/volumes": { show: show.volumes },
  "PUT /flotilla/v1/volumes/:name": { check: check.claimed("volume") },
  "DELETE /flotilla/v1/volumes/:name": { check: check.own("volume") },
  "GET /flotilla/v1/volumes/:name/archive": { check: check.usable("volume") },
  "POST /flotilla/v1/volumes/:name/restore": { check: check.claimed("volume"), show: show.move },
  "POST /flotilla/v1/upload-writes": { show: show.uploadWrites },
  // These reach a machine's own paths, or the data of several projects at once.
  "POST /flotilla/v1/volumes/:name/link": "refused",
  "POST /flotilla/v1/volumes/:name/relocate": "refused",
  "POST /flotilla/v1/docker-volumes": "refused",
  "POST /flotilla/v1/docker-writers": "refused",
  "POST /flotilla/v1/path-identity": "refused",
  "POST /flotilla/v1/own-paths/check": "refused",
  "POST /flotilla/v1/volumes/:name/move": "refused",
  "POST /flotilla/v1/volumes/:name/promote": "refused",
  "POST /flotilla/v1/volumes/:name/snapshots": "refused",
  "GET /flotilla/v1/volume-snapshots": "refused",
  "POST /flotilla/v1/volume-snapshots/:id/restore": "refused",
  "DELETE /flotilla/v1/volume-snapshots/:id": "refused",
  "GET /flotilla/v1/backup-status": { show: show.backups },
  "GET /flotilla/v1/backups": "refused",
  "POST /flotilla/v1/backups": "refused",
  "POST /flotilla/v1/backups/verify": "refused",
  "POST /flotilla/v1/backups/restore": "refused",
  "GET /flotilla/v1/backup-restores/:id": "refused",
  "GET /flotilla/v1/backup-dumps/:name": "refused",
  "GET /flotilla/v1/backup-files": "refused",
  "GET /flotilla/v1/backup-files/:name": "refused",

  "GET /flotilla/v1/images": IMAGE,
  "GET /flotilla/v1/images/:reference": IMAGE,
  "GET /flotilla/v1/images/:reference/history": IMAGE,
  "DELETE /flotilla/v1/images/:reference": IMAGE,
  "POST /flotilla/v1/images/pull": IMAGE,
  "POST /flotilla/v1/images/build": IMAGE,
  "POST /flotilla/v1/images/tag": IMAGE,
  "GET /flotilla/v1/build-settings": OPEN,
  "GET /flotilla/v1/auto-update": OPEN,
  "POST /flotilla/v1/images/push": "refused",
  "POST /flotilla/v1/images/load": "refused",
  "POST /flotilla/v1/images/prune": "refused",
  "GET /flotilla/v1/image-archive": "refused",
  "POST /flotilla/v1/units/:name/commit": "refused",
  "GET /flotilla/v1/aci": "refused",
  "POST /flotilla/v1/aci": "refused",
  "GET /flotilla/v1/trust": "refused",
  "POST /flotilla/v1/signatures": "refused",
  "POST /flotilla/v1/signatures/target": "refused",
};
