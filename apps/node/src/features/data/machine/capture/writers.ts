import type { FeatureContext } from "../../../feature.js";
import type { Images } from "../../../images/index.js";
import { type CapturedData, choosePause, type PauseChoice } from "../../capture-choice.js";
import { databaseFileWriters } from "../../database-files.js";
import { isBatchOrOneOff } from "../../jobs.js";
import { DataMap } from "../../map.js";
import type { Flusher } from "./flusher.js";
import type { PauseOptions } from "./pause.js";

/** The parts of the daemon that find, flush and pause the writers of data. */
export interface CaptureMachine
  extends PauseOptions,
    Pick<FeatureContext, "view" | "models">,
    Pick<Images, "layerOf"> {
  readonly flusher: Pick<Flusher, "mustStop" | "flush">;
}

/** Lists the running containers that write to any of this data, except jobs. */
export function runningServices(machine: CaptureMachine, data: readonly CapturedData[]): string[] {
  const map = new DataMap(machine);
  const services = machine.writerStops.running(
    (model) => !isBatchOrOneOff(model) && map.writes(model, data),
  );
  return services.flatMap(({ name, container }) => (container ? name.name : []));
}

/** Chooses the pause again for data that was planned to be frozen. It probes the writers that run now. */
export async function choosePauseNow(
  machine: CaptureMachine,
  data: CapturedData,
  signal: AbortSignal,
): Promise<PauseChoice> {
  const unsavedKeys: string[] = [];
  for (const unit of runningServices(machine, [data])) {
    if (await machine.flusher.mustStop(unit, data.before ?? [], signal)) unsavedKeys.push(unit);
  }
  const databaseFiles = databaseFileWriters(machine, data);
  return choosePause({ mayFreeze: true, unsavedKeys, databaseFiles });
}
