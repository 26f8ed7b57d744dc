import { unitPrefix } from "@flotilla/internal/compose";

/** Returns the number of an instance. */
export function replicaOf(unit: string): number | undefined {
  const digits = /@(\d+)\.service$/.exec(unit)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns the name of a service's unit within its project, such as `web-2`. */
export function shortNameOf(service: string, unit: string): string {
  const replica = replicaOf(unit);
  return replica === undefined ? service : `${service}-${replica}`;
}

/** Returns Docker Compose's name for a container that has no `container_name`, such as `shop-web-2`. */
export function generatedNameOf(project: string, service: string, unit: string): string {
  return `${unitPrefix(project)}${shortNameOf(service, unit)}`;
}

/** The facts of a unit that decide its names in messages. */
interface Named {
  readonly name: string;
  readonly service: string;
  readonly folder?: string | undefined;
  readonly containerName?: string | undefined;
}

/** Returns a unit's name in messages, and its name within the project. A folder's unit has its own in both. */
export function displayNames(
  project: string,
  { name, service, folder, containerName }: Named,
): { readonly shown: string; readonly shortName: string } {
  if (folder) return { shown: name, shortName: service };
  const shown = containerName ?? generatedNameOf(project, service, name);
  return { shown, shortName: shortNameOf(service, name) };
}

/** Returns the template of an instance. Any other unit stands for itself. */
export function templateOf(unit: string): string {
  return unit.replace(/@[^@]*\.service$/, "@.service");
}

/** Returns the file that a program has for a unit: its own, or else that of its template. */
export function fileFor<File>(
  files: Readonly<Record<string, File>>,
  unit: string,
): File | undefined {
  return files[unit] ?? files[templateOf(unit)];
}

/** Returns the instance of `template` that has the same number as `other`. */
export function instanceLike(template: string, other: string): string {
  return template.replace("@.", `@${replicaOf(other) ?? ""}.`);
}

/** Tells whether a unit is a timer. */
export function isTimer(unit: string): boolean {
  return unit.endsWith(".timer");
}

/** Returns the names of units. */
export function namesOf(units: readonly { readonly name: string }[]): string[] {
  return units.map(({ name }) => name);
}
