import type { Autoscaler, UnitInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { CliError } from "../../../errors.js";
import { replicaOf } from "../deployed.js";

/** The facts that decide the replicas of an autoscaled service. */
export interface LiveCount {
  readonly units: readonly Pick<UnitInfo, "name">[];
  readonly autoscalers: readonly Autoscaler[];
  /** The count of `--scale`. */
  readonly asked?: number | undefined;
}

/**
 * Gives an autoscaled service the replicas that it has in the cluster, within its bounds, so that
 * `up` does not reset them. A count of 0 and `--scale` still apply.
 */
export function withLiveCount(
  service: ConvertedService,
  { units, autoscalers, asked }: LiveCount,
): ConvertedService {
  const { unit } = service;
  const override = autoscalers.find((one) => one.template === unit && one.source === "api");
  const bounds = override?.policy ?? service.autoscale;
  if (bounds === undefined || service.mode !== "replicated" || service.instances.length === 0) {
    return service;
  }
  const { min, max } = bounds;
  if (asked !== undefined && (asked < min || asked > max)) {
    const message = `--scale: ${service.service} is autoscaled between ${min} and ${max} replicas`;
    throw new CliError(message, { hint: "change the bounds first", exitCode: 2 });
  }
  const nameOf = (number: number): string => unit.replace("@.", `@${number}.`);
  const live = units.flatMap(({ name }) => {
    const number = replicaOf(name) ?? 0;
    return number > 0 && name === nameOf(number) ? number : [];
  });
  const count = asked ?? Math.min(max, Math.max(min, live.length || service.instances.length));
  const numbers = new Set(live.sort((a, b) => a - b).slice(0, count));
  for (let number = 1; numbers.size < count; number++) numbers.add(number);
  const instances = [...numbers].sort((a, b) => a - b).map(nameOf);
  return { ...service, instances, autoscale: { min, max } };
}
