import type { IngressBackend } from "@flotilla/client";
import {
  attachmentOf,
  type IngressForwardAuth,
  type IngressRule,
  isValidUnitName,
  parseUnitName,
  type UnitModel,
} from "@flotilla/units";
import { formatAddress } from "../../address.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { fileOn, givenIn } from "../../state/file-on.js";
import { instancesOf } from "../../state/instances.js";
import { modelOf } from "../../state/ties.js";
import { TrackedNames } from "../../state/tracked-names.js";
import type { UnitModels } from "../../state/unit-models.js";
import { isProtected } from "./protection.js";
import { buildRoutes, type Claim, type Route, type RouteTable, routeName } from "./route-table.js";

/** This unit's routes are only for the proxies of older releases. */
export const GUARD_UNIT = "flotilla-ingress-guard.service";

/** The claims of one unit or template. */
export function claimsOf(unit: string, rules: readonly IngressRule[]): Claim[] {
  const owner = parseUnitName(unit).template ?? unit;
  return rules.map((rule) => ({ unit, owner, rule }));
}

/** Derives routes and backends from the view. The cost depends only on the units with `Ingress=`. */
export class ClusterRoutes {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #units: TrackedNames;
  #cached: { readonly version: string; readonly table: RouteTable } | undefined;
  #instances = { version: -1, byTemplate: new Map<string, string[]>() };

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    this.#units = new TrackedNames(view, "units", (name) => this.#rulesOf(name).length > 0);
  }

  /** The claims of all units, oldest unit first. A template claims nothing until it has an instance. */
  claims(): Claim[] {
    const age = (name: string): number => this.#view.units.get(name)?.createRevision ?? 0;
    return [...this.#units.current()]
      .sort((a, b) => age(a) - age(b) || (a < b ? -1 : 1))
      .flatMap((unit) => claimsOf(unit, this.#rulesOf(unit)));
  }

  /** The current routes. */
  table(): RouteTable {
    const { units, rollouts } = this.#view;
    const version = [...this.#units.current()]
      .map((name) => `${name} ${units.get(name)?.modRevision} ${rollouts.get(name)?.modRevision}`)
      .join();
    if (this.#cached?.version !== version) {
      this.#cached = { version, table: buildRoutes(this.claims()) };
    }
    return this.#cached.table;
  }

  /** The instances of a route that are loaded on a live machine. */
  backends(route: Route): IngressBackend[] {
    const name = routeName(route.rule);
    const units = route.rule.redirect === undefined ? route.claims.map(({ unit }) => unit) : [];
    return this.#backends(units, (model) => {
      const rule = model?.flotilla.ingress?.find((each) => routeName(each) === name);
      return rule?.redirect === undefined ? rule?.port : undefined;
    });
  }

  /** The instances of an authentication service that are loaded on a live machine. */
  authBackends({ unit, port }: IngressForwardAuth): IngressBackend[] {
    const version = this.#view.versionOf("unit");
    if (this.#instances.version !== version) this.#instances = { version, byTemplate: new Map() };
    const { byTemplate } = this.#instances;
    const units =
      byTemplate.get(unit) ?? (unit.includes("@.") ? instancesOf(unit, this.#view) : [unit]);
    byTemplate.set(unit, units);
    return this.#backends(units, (model) => model && port);
  }

  #backends(
    units: readonly string[],
    portOf: (model: UnitModel | undefined) => number | undefined,
  ): IngressBackend[] {
    const view = this.#view;
    const backends: IngressBackend[] = [];
    for (const unit of units) {
      for (const [machine, { value: state }] of view.states.get(unit) ?? []) {
        const file = fileOn(view, unit, machine);
        const model = file && this.#models.get(unit, file).model;
        const port = portOf(model);
        const machineIp = view.machines.get(machine)?.value.ip;
        if (port === undefined || machineIp === undefined) continue;
        const owner = model?.container?.pod?.unit ?? unit;
        const network = attachmentOf(owner === unit ? model : modelOf(owner, view, this.#models));
        const isBridged = network !== undefined && network.network !== "host";
        const host = isBridged
          ? view.records.attachment.get(`${owner}/${machine}`)?.value.address
          : machineIp;
        const isUp = state.active === "active" || state.active === "reloading";
        // An instance with another file is about to be replaced.
        const stays = state.leaving !== true && state.hash === file?.hash;
        const isHealthy = (state.health ?? "healthy") === "healthy";
        backends.push({
          unit,
          machine,
          ...(host !== undefined && { address: formatAddress({ host, port }) }),
          healthy: host !== undefined && isUp && stays && isHealthy,
        });
      }
    }
    return backends;
  }

  #rulesOf(name: string): readonly IngressRule[] {
    const unit = this.#view.units.get(name)?.value;
    if (!unit?.content.includes("Ingress") || !isValidUnitName(name)) return [];
    if (parseUnitName(name).isTemplate || name === GUARD_UNIT) return [];
    const rulesIn = (file: { hash: string; content: string }): readonly IngressRule[] =>
      this.#models.get(name, file).model?.flotilla.ingress ?? [];
    const rollout = this.#view.rollouts.get(name)?.value;
    // The machines of a global unit get its next file before the unit does.
    const given = [...new Set(Object.values(rollout ? givenIn(rollout, name, this.#view) : {}))]
      .flatMap((hash) => rulesIn({ hash, content: rollout?.contents[hash] ?? "" }))
      .filter(isProtected);
    const own = rulesIn(unit);
    const rules = new Map([...own, ...given].map((rule) => [routeName(rule), rule]));
    return given.length === 0 || own.length === 0 ? own : [...rules.values()];
  }
}
