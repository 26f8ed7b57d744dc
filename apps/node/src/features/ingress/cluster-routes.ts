import type { IngressBackend } from "@flotilla/client";
import { type IngressForwardAuth, isValidUnitName, type UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { formatAddress } from "../../address.js";
import { belongsOn } from "../../state/placement/belongs-on.js";
import { modelOf } from "../../state/placement/ties.js";
import { isServing } from "../../state/readiness.js";
import type { MachineRecord, Records } from "../../state/records.js";
import { fileOn, givenIn } from "../../state/rollouts/file-on.js";
import { switchesOf } from "../../state/rollouts/replacements.js";
import { instancesOf } from "../../state/units/instances.js";
import { GUARD_UNIT } from "../../state/units/reserved-units.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { isInOwnSubnet, type RoutedPort } from "../network/index.js";
import { type Claim, claimsIn } from "./claims.js";
import { dashboardBackends, isDashboardUnit } from "./dashboard-route.js";
import { isTemplate, withoutSuperseded } from "./idle-templates.js";
import { withFormerRoutes } from "./new-routes.js";
import { isProtected, stricter } from "./protection.js";
import { buildRoutes, type Hold, type Route, type RouteTable, routeName } from "./route-table.js";
import { UnknownProtection } from "./unknown-protection.js";

/** The kinds of records that declare routes. */
export const ROUTE_KINDS = ["unit", "rollout", "ingressHold"] as const;

/** The claims in one record, and the revision that created it. */
interface FileClaims {
  readonly age: number;
  readonly claims: readonly Claim[];
}

/** Returns the port at which a unit gets requests, if it gets any. */
type PortOf = (model: UnitModel) => number | undefined;

/** Derives routes and backends from the view. The cost depends only on the units with `Ingress=`. */
export class ClusterRoutes {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #units: TrackedNames;
  readonly #unknown: UnknownProtection;
  #cached: { readonly version: string; readonly table: RouteTable } | undefined;
  #last = new Map<string, FileClaims>();
  #instances = { version: -1, byTemplate: new Map<string, string[]>() };

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    this.#unknown = new UnknownProtection(view);
    this.#units = new TrackedNames(view, "units", (name) => this.#claimsOf(name).length > 0);
  }

  /** The claims of all units and templates, in the order in which they win conflicts. */
  claims(): Claim[] {
    const files = [...this.#files()].sort(([a, x], [b, y]) => x.age - y.age || (a < b ? -1 : 1));
    return inConflictOrder(files.flatMap(([, { claims }]) => claims));
  }

  /** The claims in each readable unit or template that has any. */
  claimsByUnit(): Map<string, readonly Claim[]> {
    return new Map([...this.#units.current()].map((name) => [name, this.#claimsOf(name)]));
  }

  /** The protected routes that unfinished deployments keep. */
  holds(): Hold[] {
    const records = [...this.#view.records.ingressHold];
    return holdsIn(new Map(records.map(([project, { value }]) => [project, value])));
  }

  /** The project and service of a unit or template, if it exists and has a project. */
  composeOf(unit: string): Claim["compose"] {
    const stored = this.#view.units.get(unit)?.value;
    return stored && this.#models.get(unit, stored).compose;
  }

  /** The current routes. */
  table(): RouteTable {
    const { units, rollouts, records } = this.#view;
    const version = [
      ...[...this.#units.current()].map(
        (name) => `${name} ${units.get(name)?.modRevision} ${rollouts.get(name)?.modRevision}`,
      ),
      ...[...records.ingressHold].map(([name, { modRevision }]) => `${name} ${modRevision}`),
      ...this.#view.unreadableRecords().map(({ key, modRevision }) => `${key} ${modRevision}`),
      this.#view.canReadAll("unit") ? "" : this.#view.versionOf("ingressClaims"),
    ].join();
    if (this.#cached?.version !== version) {
      const { routes, conflicts } = buildRoutes(this.claims(), this.holds());
      const all = withFormerRoutes(
        this.#unknown.close(routes),
        (project) => records.ingressHold.get(project)?.value.newRoutes ?? [],
      );
      this.#cached = { version, table: { routes: all, conflicts } };
    }
    return this.#cached.table;
  }

  /** The instances of a route that are loaded on a live machine, and those that stand in for them. */
  backends(route: Route): IngressBackend[] {
    if (this.isDashboard(route)) return dashboardBackends(this.#view, route.rule);
    const units = this.unitsOf(route);
    const own = this.#backends(units, portOfRoute(route));

    if (route.former === undefined || own.some(({ healthy }) => healthy)) return own;
    return this.awaitsReplacement(units) ? own : [...own, ...this.backends(route.former)];
  }

  /** Tells whether a route leads to the managers' APIs. */
  isDashboard(route: Route): boolean {
    return this.unitsOf(route).some((unit) => isDashboardUnit(this.#view, unit));
  }

  /** The instances of an authentication service that are loaded on a live machine. */
  authBackends(auth: IngressForwardAuth): IngressBackend[] {
    return this.#backends(this.authUnits(auth), () => auth.port);
  }

  /** The ports on one machine to which the proxies may send requests, also before their units have started. */
  portsOn(machine: string): RoutedPort[] {
    const view = this.#view;
    const ports = new Map<string, RoutedPort>();
    const add = (units: readonly string[], portOf: PortOf): void => {
      for (const unit of units) {
        const isScheduled = view.schedule.get(unit)?.value.machine === machine;
        if (!isScheduled && !view.states.get(unit)?.has(machine)) continue;
        const file = fileOn(view, unit, machine);
        const model = file && this.#models.get(unit, file).model;
        const port = model && portOf(model);
        if (model === undefined || port === undefined) continue;
        const attachment = this.#attachedUnit(model);
        ports.set(`${attachment} ${port}`, { ...(attachment && { attachment }), port });
      }
    };
    for (const route of this.table().routes) {
      if (!this.isDashboard(route)) add(this.unitsOf(route), portOfRoute(route));
      const auth = route.rule.forwardAuth;
      if (auth) add(this.authUnits(auth), () => auth.port);
    }
    return [...ports.values()];
  }

  /** The units that may get a route's requests. */
  unitsOf({ rule, closed, claims }: Route): string[] {
    const forwards = rule.redirect === undefined && closed === undefined;
    return forwards ? claims.map(({ unit }) => unit) : [];
  }

  /** The units of an authentication service. */
  authUnits({ unit }: IngressForwardAuth): string[] {
    const version = this.#view.versionOf("unit");
    if (this.#instances.version !== version) this.#instances = { version, byTemplate: new Map() };
    const { byTemplate } = this.#instances;
    const units =
      byTemplate.get(unit) ?? (unit.includes("@.") ? instancesOf(unit, this.#view) : [unit]);
    byTemplate.set(unit, units);
    return units;
  }

  /** Tells whether one of these units is being replaced on purpose. */
  awaitsReplacement(units: readonly string[]): boolean {
    // The record counts until it is deleted, because a successor's state may arrive before its address.
    const isAnnounced = switchesOf(this.#view).some(({ unit }) => units.includes(unit));
    return isAnnounced || units.some((unit) => this.#isOutdated(unit));
  }

  /** An instance with another file gets no requests even before its machine announces the replacement. */
  #isOutdated(unit: string): boolean {
    return [...(this.#view.states.get(unit) ?? [])].some(
      ([machine, { value: state }]) =>
        isServing(state) && state.hash !== fileOn(this.#view, unit, machine)?.hash,
    );
  }

  #backends(units: readonly string[], portOf: PortOf): IngressBackend[] {
    const view = this.#view;
    const backends: IngressBackend[] = [];
    for (const unit of units) {
      for (const [machine, { value: state }] of view.states.get(unit) ?? []) {
        const file = fileOn(view, unit, machine);
        const model = file && this.#models.get(unit, file).model;
        const port = model && portOf(model);
        const record = view.machines.get(machine)?.value;
        if (model === undefined || port === undefined || record === undefined) continue;
        // A distant machine must not attract requests by reporting a unit.
        if (record.distant && !belongsOn(model, machine, view)) continue;
        const attachment = this.#attachedUnit(model);
        const host = attachment === undefined ? record.ip : this.#addressOf(attachment, record);
        // An instance with another file is about to be replaced.
        const stays = state.leaving !== true && state.hash === file?.hash;
        backends.push({
          unit,
          machine,
          ...(host !== undefined && { address: formatAddress({ host, port }) }),
          healthy: host !== undefined && stays && isServing(state),
        });
      }
    }
    return backends;
  }

  /** Returns the unit that has the address of a container, or undefined if it uses the host's network. */
  #attachedUnit(model: UnitModel): string | undefined {
    const pod = model.container?.pod?.unit;
    const network = attachmentOf(
      pod === undefined ? model : modelOf(pod, this.#view, this.#models),
    );
    const isBridged = network !== undefined && network.network !== "host";
    return isBridged ? (pod ?? model.name.name) : undefined;
  }

  /** A distant machine must not direct the proxies to another host. */
  #addressOf(unit: string, { id, distant }: MachineRecord): string | undefined {
    const address = this.#view.records.attachment.get(`${unit}/${id}`)?.value.address;
    if (address === undefined || distant === undefined) return address;
    return isInOwnSubnet(this.#view, id, address) ? address : undefined;
  }

  /** Returns the claims by the name of their record. A damaged record keeps those that it last had. */
  #files(): Map<string, FileClaims> {
    const { units } = this.#view;
    const files = new Map<string, FileClaims>();
    for (const name of this.#units.current()) {
      files.set(name, { age: units.get(name)?.createRevision ?? 0, claims: this.#claimsOf(name) });
    }
    for (const { name, text, createRevision: age } of this.#view.unreadableRecords("unit")) {
      if (!isValidUnitName(name)) continue;
      const content = contentIn(text);
      const claims = content ? ownClaims(name, claimsIn(name, content)) : this.#lastClaimsOf(name);
      files.set(name, { age, claims });
    }
    this.#last = files;
    return files;
  }

  /** Returns the claims in the leader's copy, and those for other routes that this daemon has read. */
  #lastClaimsOf(name: string): Claim[] {
    const copied = this.#view.records.ingressClaims.get(name)?.value.claims ?? [];
    const copiedRoutes = new Set(copied.map(({ rule }) => routeName(rule)));
    const remembered = this.#last.get(name)?.claims ?? [];
    return [...copied, ...remembered.filter(({ rule }) => !copiedRoutes.has(routeName(rule)))];
  }

  #claimsOf(name: string): readonly Claim[] {
    const unit = this.#view.units.get(name)?.value;
    if (!unit?.content.includes("Ingress") || !isValidUnitName(name)) return [];
    // Releases up to 0.7.0 store this unit. Its file repeats protected routes without their options.
    if (name === GUARD_UNIT) return [];
    const inFile = (file: { hash: string; content: string }): Claim[] =>
      ownClaims(name, claimsIn(name, file.content, this.#models.get(name, file)));
    const own = inFile(unit);
    const rollout = this.#view.rollouts.get(name)?.value;
    if (rollout === undefined || name.includes("@.")) return own;
    // The machines of a global unit get its next file before the unit does.
    const given = [...new Set(Object.values(givenIn(rollout, name, this.#view)))]
      .flatMap((hash) => inFile({ hash, content: rollout.contents[hash] ?? "" }))
      .filter(({ rule }) => isProtected(rule));
    if (given.length === 0 || own.length === 0) return own;
    const claims = new Map(own.map((claim) => [routeName(claim.rule), claim]));
    for (const claim of given) {
      const earlier = claims.get(routeName(claim.rule))?.rule ?? {};
      claims.set(routeName(claim.rule), { ...claim, rule: stricter(claim.rule, earlier) });
    }
    return [...claims.values()];
  }
}

function portOfRoute(route: Route): PortOf {
  // A held route may have the claims of a wider one.
  const name = routeName(route.claims[0]?.rule ?? route.rule);
  return (model) => {
    const rule = model.flotilla.ingress?.find((each) => routeName(each) === name);
    return rule?.redirect === undefined ? rule?.port : undefined;
  };
}

/** Orders claims, which are given oldest first, so that the earlier one wins a conflict. */
export function inConflictOrder(declared: readonly Claim[]): Claim[] {
  const instances = declared.filter((claim) => !isTemplate(claim));
  const all = withoutSuperseded(declared, instances);
  const running = new Set(instances.map(({ owner }) => owner));
  // Instances decide how a route is served, but their template's protection applies as well.
  const kept = all.filter(
    (claim) => !isTemplate(claim) || !running.has(claim.owner) || isProtected(claim.rule),
  );
  // An idle template wins a conflict only if its route is protected.
  const yields = (claim: Claim): boolean =>
    isTemplate(claim) && (running.has(claim.owner) || !isProtected(claim.rule));
  return [...kept.filter((claim) => !yields(claim)), ...kept.filter(yields)];
}

/** Returns the holds in some records, which are given by project. */
export function holdsIn(records: ReadonlyMap<string, Records["ingressHold"]>): Hold[] {
  return [...records].flatMap(([project, value]) =>
    [...value.rules, ...(value.earlier ?? [])].map((rule) => ({
      project,
      rule,
      copyOf: value.copyOf,
      isNew: value.newRoutes?.includes(routeName(rule)) === true,
    })),
  );
}

/** A pod's containers have records of their own, but a pod's template must claim for them. */
function ownClaims(name: string, claims: Claim[]): Claim[] {
  return name.includes("@.") ? claims : claims.filter(({ unit }) => unit === name);
}

/** A unit's record in a newer format may still have its file. */
function contentIn(record: string): string | undefined {
  try {
    const { content } = JSON.parse(record) as { content?: unknown };
    return typeof content === "string" ? content : undefined;
  } catch {
    return undefined;
  }
}
