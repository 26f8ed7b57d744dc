import type { KnownFinding, RevokedUse } from "@flotilla/client";
import { isConfined } from "../../state/capabilities/confined.js";
import { podOf } from "../../state/units/pods.js";
import { desireOp, unchanged } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import type { Confinement } from "./confinement/index.js";
import type { Ownership } from "./ownership.js";
import type { ProjectWriter } from "./project-writer.js";

/** The parts of the daemon that {@link Revocations} uses. */
export interface RevocationsOptions extends Pick<FeatureContext, "view" | "keys"> {
  readonly ownership: Ownership;
  readonly confinement: Confinement;
  readonly writer: ProjectWriter;
}

/**
 * Follows the confined units that name something which their project may no longer use. A unit keeps
 * the version of a secret, config file or image that it has. Everything else is shared while it runs,
 * so the unit is stopped.
 */
export class Revocations {
  readonly #options: RevocationsOptions;
  #checked = -1;

  constructor(options: RevocationsOptions) {
    this.#options = options;
  }

  /** Lists a project's revoked resources with their units. `images` are names that were just revoked. */
  uses(project: string, images: readonly string[] = []): RevokedUse[] {
    const { view, ownership, confinement } = this.#options;
    const uses = new Map<string, RevokedUse>();
    for (const [unit, { value }] of view.units) {
      if (!isConfined(value.content) || ownership.ownerOf("unit", unit) !== project) continue;
      // A pod's file has those of its containers, and they follow its desired state.
      if (podOf(value.content) !== undefined) continue;
      for (const { kind, name, stops } of confinement.revokedIn(unit, value.content, images)) {
        const key = `${kind} ${name} ${stops}`;
        uses.set(key, { kind, name, stops, units: [...(uses.get(key)?.units ?? []), unit].sort() });
      }
    }
    return [...uses.values()];
  }

  /** Reports each service once for each resource, until it is deployed without it or removed. */
  findings(): KnownFinding[] {
    return [...this.#options.view.records.project.keys()].flatMap((project) =>
      this.uses(project).flatMap(({ kind, name, units, stops }) =>
        [...new Set(units.map((unit) => unit.replace(/@[^.]+(?=\.\w+$)/, "@")))].map((where) => ({
          severity: "warning" as const,
          code: "grant-revoked",
          where,
          key: `${kind}/${name}`,
          what: `${stops ? "is stopped" : "gets no updates or new replicas"}, because project ${project} may no longer use ${kind} ${name}`,
          hint: `deploy it without that ${kind}, or an admin can run flotilla project grant ${project} --${kind} ${name}`,
        })),
      ),
    );
  }

  /** Runs before each plan, so a unit that a timer or an admin launches again gets no machine. */
  async stopUnits(leadership: number): Promise<void> {
    const { view, keys, writer } = this.#options;
    if (view.records.project.size === 0) return;
    const version = view.versionOf("project", "owner", "unit", "desired", "volume", "volumeName");
    if (version === this.#checked || !view.connected) return;
    const owners = new Set<string | undefined>();
    for (const [unit, { value }] of view.units) {
      if (isConfined(value.content)) owners.add(this.#options.ownership.ownerOf("unit", unit));
    }
    const writes = [...view.records.project].flatMap(([project, { modRevision }]) => {
      const uses = owners.has(project) ? this.uses(project) : [];
      return [...new Set(uses.flatMap(({ stops, units }) => (stops ? units : [])))]
        .filter((unit) => (view.desired.get(unit)?.value.state ?? "inactive") !== "inactive")
        .map((unit) => ({
          compare: [
            unchanged(keys.of("project", project), modRevision),
            unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? 0),
          ],
          success: [desireOp(this.#options, unit, "inactive")],
        }));
    });
    await writer.commit(writes, leadership);
    this.#checked = version;
  }
}
