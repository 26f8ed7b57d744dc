import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { describeUnreadable } from "../../state/view/unreadable.js";
import { hostsOverlap } from "./protection.js";
import type { Reason, Route } from "./route-table.js";

/**
 * Closes the routes whose protection may be in an unreadable record.
 *
 * A hold can protect a path below any route, also below another project's. If this machine has read the
 * hold before, only the hosts that it had and those of its project are closed. Otherwise all are, except
 * the dashboard's, which no project can share. So are they if a unit and the copy of its claims are both
 * unreadable.
 */
export class UnknownProtection {
  readonly #view: ClusterView;
  /** By project, the hosts of its hold when that was last readable. */
  readonly #heldHosts = new Map<string, readonly string[]>();

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Returns the routes, with those closed that must be. Call it after each change of a hold. */
  close(routes: readonly Route[]): readonly Route[] {
    this.#rememberHolds();
    if (this.#view.canReadAll()) return routes;

    return routes.map((route) => {
      const closed =
        this.#ofHolds(route, routes) ?? this.#ofUnits(route) ?? this.#ofSettings(route);
      return closed === undefined ? route : { ...route, closed, isSuspended: true };
    });
  }

  #rememberHolds(): void {
    for (const project of this.#heldHosts.keys()) {
      if (this.#view.isAbsent("ingressHold", project)) this.#heldHosts.delete(project);
    }
    for (const [project, { value }] of this.#view.records.ingressHold) {
      const rules = [...value.rules, ...(value.earlier ?? [])];
      this.#heldHosts.set(
        project,
        rules.map(({ host }) => host),
      );
    }
  }

  #ofHolds(route: Route, routes: readonly Route[]): Reason | undefined {
    if (isOfDashboard(route)) return undefined;

    const hold = this.#view.unreadableRecords("ingressHold").find(({ name: project }) => {
      const held = this.#heldHosts.get(project);
      if (held === undefined) return true;
      const served = routes.filter((one) => one.project === project).map(({ rule }) => rule.host);
      return [...held, ...served].some((host) => hostsOverlap(host, route.rule.host));
    });
    if (hold === undefined) return undefined;
    return {
      message: describeUnreadable(hold.key),
      hint: `update all machines, or run up or down for the whole project ${hold.name}`,
    };
  }

  /** Only a unit that protects a route has a copy of its claims. */
  #ofUnits(route: Route): Reason | undefined {
    const unit = this.#view
      .unreadableRecords("unit")
      .find(({ name }) => this.#view.isUnreadable("ingressClaims", name));
    if (unit === undefined || isOfDashboard(route)) return undefined;
    return {
      message: describeUnreadable(unit.key),
      hint: `update all machines; if the record is damaged, flotilla destroy ${unit.name} removes it`,
    };
  }

  /** Without the list of trusted proxies, every client would have the address of the one in front. */
  #ofSettings({ rule }: Route): Reason | undefined {
    const [settings] = this.#view.unreadableRecords("ingressProxySettings");
    if (settings === undefined || rule.allow === undefined) return undefined;
    return {
      message: describeUnreadable(settings.key),
      hint: "update all machines, or set the trusted proxies again",
    };
  }
}

function isOfDashboard({ claims }: Route): boolean {
  return claims.some(({ owner }) => owner === DASHBOARD_UNIT);
}
