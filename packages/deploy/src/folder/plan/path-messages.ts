/** Words the problems of a folder's paths, and points at the lines that cause them. */

import { relative, resolve } from "node:path";
import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { type MountProblem, type WordedProblem, wordProblem } from "@flotilla/compose/internal";
import type { LoadResult } from "@flotilla/units";
import type { PathTerms } from "../../data/terms.js";
import { DeployError } from "../../errors.js";
import type { Draft, Line } from "../compiler/draft.js";

/** The words with which messages about paths refer to a folder. */
export const FOLDER_TERMS: PathTerms = {
  kind: "folder",
  files: "the unit files",
  directory: "the folder",
  settingsKey: "Bind=",
  setting: (path, treatment) => `Bind=${path} ${treatment} in [X-Folder]`,
  deploy: "deploy",
  copyIn: () => "flotilla docker cp",
  down: () => "flotilla destroy on the folder",
  stop: ({ unit, instances }) =>
    instances.length > 0
      ? `flotilla stop ${instances.join(" ")}`
      : `flotilla stop on each instance of ${unit}`,
};

/** The line that causes a problem. */
export interface Cause {
  readonly draft: Draft;
  readonly line: Line;
}

interface Message extends WordedProblem {
  /** The absolute path. */
  readonly file: string;
  readonly line: number;
}

/** Collects the problems of a folder's paths. Each subject keeps its first error and its last warning. */
export class PathMessages {
  readonly #errors = new Map<string, Message>();
  readonly #warnings = new Map<string, Message>();

  /** Records a problem of the planner, if there is one. */
  add(subject: string, cause: Cause, problem: MountProblem | undefined): void {
    if (problem !== undefined) this.#record(subject, cause, wordProblem(problem, FOLDER_TERMS));
  }

  /** Records the first error of a unit that has its planned mounts, if there is one. */
  addUnitError(subject: string, cause: Cause, { diagnostics }: LoadResult): void {
    const error = diagnostics.find(({ severity }) => severity === "error");
    if (error === undefined) return;
    this.#record(subject, cause, { severity: "error", message: error.message, hint: error.hint });
  }

  #record(subject: string, { draft, line }: Cause, problem: WordedProblem): void {
    const { file, span } = draft.placeOf(line);
    const message = { ...problem, file: resolve(file), line: span.start.line };
    if (problem.severity === "warning") this.#warnings.set(subject, message);
    else if (!this.#errors.has(subject)) this.#errors.set(subject, message);
  }

  /** Returns the warnings, each with its place. */
  warnings(): Warning[] {
    return [...this.#warnings.values()].map(({ file, line, message }) =>
      harmless(`${relative(".", file)}:${line}: ${message}`),
    );
  }

  /** Throws DeployError `unsupported` if there is an error. */
  check(folder: string): void {
    const errors = [...this.#errors.values()];
    const [first] = errors;
    if (first === undefined) return;

    if (errors.length === 1)
      throw new DeployError("unsupported", textOf(first), { hint: first.hint });
    const details = errors.flatMap((error) =>
      error.hint === undefined ? textOf(error) : [textOf(error), `  hint: ${error.hint}`],
    );
    const message = `cannot run folder ${folder}: it has ${errors.length} problems`;
    throw new DeployError("unsupported", message, { details });
  }
}

function textOf({ file, line, message }: Message): string {
  return `${file}:${line}: ${message}`;
}
