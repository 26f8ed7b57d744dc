import type { IngressBackend } from "@flotilla/client";
import { attachmentOf, type IngressRule, isValidUnitName, parseUnitName } from "@flotilla/units";
import { formatAddress } from "../../address.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { fileOn } from "../../state/file-on.js";
import { modelOf } from "../../state/ties.js";
import { TrackedNames } from "../../state/tracked-names.js";
import type { UnitModels } from "../../state/unit-models.js";
import { buildRoutes, type Claim, type Route, type RouteTable, routeName } from "./route-table.js";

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
    const version = [...this.#units.current()]
      .map((name) => `${name} ${this.#view.units.get(name)?.modRevision}`)
      .join();
    if (this.#cached?.version !== version) {
      this.#cached = { version, table: buildRoutes(this.claims()) };
    }
    return this.#cached.table;
  }

  /** The instances of a route that are loaded on a live machine. */
  backends(route: Route): IngressBackend[] {
    const view = this.#view;
    const name = routeName(route.rule);
    const backends: IngressBackend[] = [];
    for (const { unit } of route.claims) {
      for (const [machine, { value: state }] of view.states.get(unit) ?? []) {
        const file = fileOn(view, unit, machine);
        const model = file && this.#models.get(unit, file).model;
        const rule = model?.flotilla.ingress?.find((each) => routeName(each) === name);
        const machineIp = view.machines.get(machine)?.value.ip;
        if (rule === undefined || machineIp === undefined) continue;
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
          ...(host !== undefined && { address: formatAddress({ host, port: rule.port }) }),
          healthy: host !== undefined && isUp && stays && isHealthy,
        });
      }
    }
    return backends;
  }

  #rulesOf(name: string): readonly IngressRule[] {
    const unit = this.#view.units.get(name)?.value;
    if (!unit?.content.includes("Ingress") || !isValidUnitName(name)) return [];
    if (parseUnitName(name).isTemplate) return [];
    return this.#models.get(name, unit).model?.flotilla.ingress ?? [];
  }
}
