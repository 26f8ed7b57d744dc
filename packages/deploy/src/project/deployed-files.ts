import type { Client, UnitInfo } from "@flotilla/client";
import { asSubmitted, renderDefinition } from "@flotilla/units/internal";
import { definitionOf } from "./definitions.js";

/** Returns the files of a project's templates and global units, without pins or marks, by unit name. */
export async function deployedFiles(
  api: Client,
  project: string,
  units: readonly UnitInfo[],
): Promise<ReadonlyMap<string, string>> {
  const own = units.filter(
    ({ name, compose, pod }) =>
      compose?.project === project &&
      pod === undefined &&
      !name.endsWith(".timer") &&
      !/@[^.]+\.service$/.test(name),
  );
  const files = await Promise.all(own.map(({ name }) => api.findUnit(name)));
  return new Map(
    files
      .flatMap((file) => (file ? definitionOf({ unit: file.name, content: file.content }) : []))
      .map((definition) => [definition.name, renderDefinition(asSubmitted(definition))]),
  );
}
