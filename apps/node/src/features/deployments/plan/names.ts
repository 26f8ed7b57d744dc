/** Returns the number of an instance. */
export function replicaOf(unit: string): number | undefined {
  const digits = /@(\d+)\.service$/.exec(unit)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns the short name of a service's unit, such as `web-2`. */
export function containerName(service: string, unit: string): string {
  const replica = replicaOf(unit);
  return replica === undefined ? service : `${service}-${replica}`;
}

/** Returns the template of an instance. Any other unit stands for itself. */
export function templateOf(unit: string): string {
  return unit.replace(/@[^@]*\.service$/, "@.service");
}

/** Returns the instance of `template` that has the same number as `other`. */
export function instanceLike(template: string, other: string): string {
  return template.replace("@.", `@${replicaOf(other) ?? ""}.`);
}

/** Tells whether a unit is the timer of a scheduled service. */
export function isTimer(unit: string): boolean {
  return unit.endsWith(".timer");
}

/** Returns the names of units. */
export function namesOf(units: readonly { readonly name: string }[]): string[] {
  return units.map(({ name }) => name);
}
