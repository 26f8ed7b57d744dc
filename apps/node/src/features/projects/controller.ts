import type { ProjectResourceKind } from "@flotilla/client";
import type { Controller } from "../../engine/engine.js";
import type { FeatureContext } from "../feature.js";
import { type AdoptionSource, planAdoption } from "./adoption.js";
import { declaredRestrictions } from "./declaration/read.js";
import { coversHost } from "./grants.js";
import type { ProjectWriter } from "./project-writer.js";

/** The parts of the daemon that {@link ProjectController} uses. */
export interface ProjectControllerOptions extends AdoptionSource, Pick<FeatureContext, "keys"> {
  readonly writer: ProjectWriter;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/** Adoption reads every unit, so it does not follow every change. */
const ADOPTION_MS = 1_000;
const SWEEP_MS = 60_000;
/** How long a name stays reserved without its resource. */
const ABANDONED_MS = 600_000;

/** Adopts Compose projects and folders, and frees the names of deleted resources. */
export class ProjectController implements Controller {
  readonly #options: ProjectControllerOptions;
  #adopted = { version: -1, at: -Infinity };
  #followed = -1;
  #sweptAt = -Infinity;
  /** When each candidate of the last sweep was first seen. A new leader only acts later. */
  #since = new Map<string, number>();

  constructor(options: ProjectControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, writer, now } = this.#options;
    const named = view.versionOf("project", "owner", "secret", "config", "volume", "volumeName");
    if (named !== this.#followed) await writer.followGrants(leadership);
    this.#followed = named;
    const version = view.versionOf("unit", "project", "owner", "secret", "config", "volume");
    if (version !== this.#adopted.version) {
      const wait = this.#adopted.at + ADOPTION_MS - now();
      if (wait > 0) return wait;
      const { projects, assignments } = planAdoption(this.#options);
      await writer.create(projects, leadership);
      await writer.assign(assignments, leadership);
      this.#adopted = { version, at: now() };
    }
    if (view.records.project.size + view.records.owner.size === 0) return undefined;
    if (now() >= this.#sweptAt + SWEEP_MS) await this.#sweep(leadership);
    return Math.max(0, this.#sweptAt + SWEEP_MS - now());
  }

  async #sweep(leadership: number): Promise<void> {
    const { view, writer, now } = this.#options;
    const time = now();
    const earlier = time - this.#sweptAt > 2 * SWEEP_MS ? new Map<string, number>() : this.#since;
    this.#sweptAt = time;
    this.#since = new Map();
    const isDue = (id: string, revision: number): boolean => {
      const since = earlier.get(`${id} ${revision}`) ?? time;
      this.#since.set(`${id} ${revision}`, since);
      return time - since >= ABANDONED_MS;
    };
    const unused = [...view.records.owner].filter(
      ([id, { value, modRevision }]) => this.#isUnused(id, value.project) && isDue(id, modRevision),
    );
    const ids = unused.map(([id]) => id);
    await writer.release(ids, leadership);
  }

  #isUnused(id: string, project: string): boolean {
    const { view, ownership } = this.#options;
    const [kind, name = ""] = id.split(/\/(.*)/) as [ProjectResourceKind, string];
    const record = ownership.project(project);
    if (!view.canReadAll()) return false;
    if (record === undefined) return true;
    // The project could not claim an adopted host name again.
    if (kind === "host" && !record.grants.hosts.some((one) => coversHost(one, name))) return false;
    // A project that is down still restricts its networks. Another one that defines them takes them over.
    const restricted = kind === "network" ? declaredRestrictions(project, this.#options) : [];
    if (restricted.some((network) => network.name === name)) return false;
    return !ownership.exists(kind, name);
  }
}
