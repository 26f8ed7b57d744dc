// A program is stored with its definitions as their rendered text, because a leader of release 0.7.0 may run it.

import type { PostProjectCheck } from "@flotilla/client";
import { readDefinition, renderDefinition } from "@flotilla/units/internal";
import { namedFileOf } from "../../../state/units/definitions.js";
import type { Program, Revert, RunningUnit, Task } from "./program.js";
import { decodePuts, encodePuts } from "./stored-put.js";

type Texts = Readonly<Record<string, string>>;

interface StoredProgram extends Pick<Program, "plan"> {
  readonly tasks: readonly (Omit<Task, "revert"> & {
    readonly revert?: Omit<Revert, "files"> & { readonly files: Texts };
  })[];
  readonly files: Texts;
  readonly runs: PostProjectCheck["units"];
}

/** Returns the JSON of a program. */
export function encodeProgram({ tasks, files, runs, ...rest }: Program): string {
  const render = (definitions: Program["files"]): Texts =>
    Object.fromEntries(
      Object.entries(definitions).map(([key, definition]) => [key, renderDefinition(definition)]),
    );
  const stored: StoredProgram = {
    ...rest,
    tasks: tasks.map(({ revert, ...task }) =>
      revert ? { ...task, revert: { ...revert, files: render(revert.files) } } : task,
    ),
    files: render(files),
    runs: runs.map(renderedRun),
  };
  return JSON.stringify(stored, encodePuts);
}

/** Reverses {@link encodeProgram}. Throws if the text is damaged. */
export function decodeProgram(json: string): Program {
  const { tasks, files, runs, ...rest } = JSON.parse(json, decodePuts) as StoredProgram;
  const read = (texts: Texts): Program["files"] =>
    Object.fromEntries(
      Object.entries(texts).map(([key, content]) => [key, readDefinition(key, content)]),
    );
  return {
    ...rest,
    tasks: tasks.map(({ revert, ...task }) =>
      revert ? { ...task, revert: { ...revert, files: read(revert.files) } } : task,
    ),
    files: read(files),
    runs: runs.map(({ name, content, ...run }) => ({
      ...run,
      definition: readDefinition(name, content),
    })),
  };
}

/** Returns a unit that a program runs as its file, which confinement checks. */
export function renderedRun({
  definition,
  ...run
}: RunningUnit): PostProjectCheck["units"][number] {
  return { ...namedFileOf(definition), ...run };
}
