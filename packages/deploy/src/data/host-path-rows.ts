import type { HostPath } from "@flotilla/compose/convert";
import { serviceFacts } from "@flotilla/compose/internal";
import { type DataFacts, machineNameOf, machinesOf } from "./groups.js";

/** The unit file of a service, from a conversion or from a revision. */
export interface ServiceFile {
  readonly service: string;
  readonly unit: string;
  readonly content: string;
  readonly pod?: { readonly content: string } | undefined;
}

type Facts = Pick<DataFacts, "project" | "machines" | "units" | "states">;

/** Returns a row of the plan for each of these paths of the machines that one of the services mounts. */
export function hostPathRows(
  paths: readonly HostPath[],
  services: readonly ServiceFile[],
  facts: Facts,
): string[][] {
  return paths.flatMap((one) => {
    const users = services.filter(({ service }) => one.services.includes(service));
    if (users.length === 0) return [];
    const running = one.services.flatMap((service) => machinesOf(service, facts));
    const settings = users.map(serviceFacts);
    const wanted = settings.flatMap(({ home }) => home ?? []);
    const isTied = settings.every(({ sticky }) => sticky);
    const [id, other] = isTied ? new Set(running.length > 0 ? running : wanted) : [];
    return [hostPathRow(one, id && !other ? machineNameOf(id, facts) : undefined)];
  });
}

function hostPathRow(
  { path, services, isWritable }: HostPath,
  machine: string | undefined,
): string[] {
  const names = services.join(", ");
  if (machine !== undefined) return ["mount", path, `of ${machine}, for ${names}`];
  const together = isWritable && services.length > 1 ? "one machine for" : "the machine that runs";
  return ["mount", path, `of ${together} ${names}`];
}
