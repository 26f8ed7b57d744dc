import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { isIdle, refuseRestart, restartUnits, startUnits } from "../../docker/start-units.js";
import { type Container, hasProcess } from "../containers.js";
import type { Managers } from "../deployment/dispatch.js";
import { setStopTimeouts } from "../stop-containers.js";

type Containers = readonly Container[];

/** Starts or restarts single containers of a project. */
export const launch: Managers["launch"] = async (context, _, request, containers) => {
  if (request.action === "start") return start(context, containers);
  await refuseRestart(context, containers);
  const serving = containers.filter(isRunningService);
  // These go first, because a stopped container may wait for one of them to be healthy.
  await restartInPlace(context, serving, request.stopTimeoutMs);
  const others = containers.filter((one) => !serving.includes(one));
  await restartUnits(context, others, request.stopTimeoutMs, start);
};

/** Starts those containers that do not run. One whose dependency is stopped is left waiting. */
async function start(context: Context, containers: Containers): Promise<void> {
  const { api, warn } = context;
  const started = new Set(containers.map(({ unit }) => unit.name));
  const up = (await api.units()).filter(
    (one) => one.desired === "launched" || started.has(one.name),
  );
  const idle: Container[] = [];
  for (const one of containers.filter(isIdle)) {
    const needs = (await api.unit(one.unit.name)).content.match(
      /(?<=^WaitFor=)\S+(?=\.service \w+$)/gm,
    );
    const missing = needs?.find((stem) => !up.some(({ name }) => name.startsWith(stem)));
    if (missing === undefined) idle.push(one);
    else {
      warn(printable(`warning: ${one.name} starts only once ${missing.replace("@", "")} runs`));
      await api.put(one.unit.name, { desired: "launched" });
    }
  }
  await startUnits(context, idle);
}

function isRunningService(one: Container): boolean {
  const { isOneOff, unit, state } = one;
  return !isOneOff && unit.desired === "launched" && state?.active === "active" && hasProcess(one);
}

/** After a stop, a container would wait for its `depends_on` conditions, which may no longer be met. */
async function restartInPlace(
  context: Context,
  containers: Containers,
  timeoutMs: number | undefined,
): Promise<void> {
  await setStopTimeouts(context, containers, timeoutMs);
  // The containers of a global service are one unit.
  for (const [unit, name] of new Map(containers.map((one) => [one.unit.name, one.name]))) {
    const { result } = await context.api.restart(unit);
    if (result === "done") continue;
    throw new CliError(`cannot restart ${name}: the result of its start is "${result}"`, {
      code: "service-failed",
      hint: `flotilla logs ${unit} shows more`,
    });
  }
}
