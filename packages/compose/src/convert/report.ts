import { ComposeError, formatLocation } from "../errors.js";
import type { KeyPath, Project } from "../model/project.js";
import type { MountProblem } from "../mounts/diagnostics.js";
import { wordProblem } from "../mounts/wording.js";
import { COMPOSE_TERMS } from "./terms.js";
import type { Notice, NoticeClass } from "./types.js";

interface Problem {
  readonly path: KeyPath;
  readonly message: string;
  readonly hint: string | undefined;
}

/** Collects the problems of a whole project, so that one run reports all of them. */
export class Report {
  readonly #project: Project;
  readonly #notices = new Map<string, Notice>();
  readonly #problems = new Map<string, Problem>();
  readonly #origins = new Map<string, KeyPath>();

  constructor(project: Project) {
    this.#project = project;
  }

  get notices(): readonly Notice[] {
    return [...this.#notices.values()];
  }

  ignore(path: KeyPath, reason: string): void {
    this.#notice("ignored", path, reason, "harmless");
  }

  warn(path: KeyPath, message: string, noticeClass: NoticeClass): void {
    this.#notice("warning", path, message, noticeClass);
  }

  /** Records a problem that the planner of mounts has found, as a refusal or a warning. */
  add(path: KeyPath, problem: MountProblem): void {
    const { severity, message, hint } = wordProblem(problem, COMPOSE_TERMS);
    if (severity === "error") this.refuse(path, message, hint);
    else this.warn(path, message, "harmless");
  }

  /** Records the key that a line of a service's units comes from. */
  trace(service: string, line: string, path: KeyPath): void {
    this.#origins.set(`${service}\n${line}`, path);
  }

  /** Returns what {@link Report.trace} has recorded. */
  originOf(service: string, line: string): KeyPath | undefined {
    return this.#origins.get(`${service}\n${line}`);
  }

  /** Records the first problem of a key. */
  refuse(path: KeyPath, message: string, hint?: string): void {
    const key = this.#keyOf(path);
    if (!this.#problems.has(key)) this.#problems.set(key, { path, message, hint });
  }

  /** Throws ComposeError `unsupported` if anything was refused. */
  check(): void {
    const { locate, name } = this.#project;
    const problems = [...this.#problems.values()];
    const [first] = problems;
    if (first === undefined) return;
    const refusals = problems.map(({ path, message, hint }) => ({
      key: this.#keyOf(path),
      message,
      hint,
      location: locate(path),
      isExtension: path.includes("x-flotilla"),
    }));
    if (problems.length === 1) {
      const options = { location: locate(first.path), hint: first.hint, refusals };
      throw new ComposeError(
        "unsupported",
        `${this.#keyOf(first.path)}: ${first.message}`,
        options,
      );
    }
    const details = problems.flatMap(({ path, message, hint }) => [
      `${formatLocation(locate(path))}: ${this.#keyOf(path)}: ${message}`,
      ...(hint === undefined ? [] : [`  hint: ${hint}`]),
    ]);
    const message = `cannot run project ${name}: it has ${problems.length} problems`;
    throw new ComposeError("unsupported", message, { details, refusals });
  }

  /** Names a key as the file does, which has jobs and hooks in other places than the project. */
  #keyOf(path: KeyPath): string {
    const [section, name = "", ...rest] = path;
    const service = section === "services" ? this.#project.services[name] : undefined;
    if (service?.triggers) return formatKeyPath(["jobs", name, ...rest]);
    if (service?.hook === undefined) return formatKeyPath(path);
    return formatKeyPath([
      "services",
      service.hook.service,
      "pre_start",
      service.hook.index,
      ...rest,
    ]);
  }

  #notice(kind: Notice["kind"], path: KeyPath, message: string, noticeClass: NoticeClass): void {
    const key = this.#keyOf(path);
    this.#notices.set(key, {
      kind,
      class: noticeClass,
      key,
      message,
      location: this.#project.locate(path),
    });
  }
}

/** Writes a path as in `services.web.volumes[0]`. */
export function formatKeyPath(path: KeyPath): string {
  const parts = path.map((part) => (typeof part === "number" ? `[${part}]` : `.${part}`));
  return parts.join("").slice(1);
}
