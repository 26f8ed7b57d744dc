import type { LocalSupervisor } from "@flotilla/supervisor";
import { conditionsOf } from "../../state/ordering/start-conditions.js";
import { launchOf } from "../../state/runs/launch.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { RunLog } from "./run-log.js";
import { type Exit, startsOnce } from "./run-recorder.js";

/** The supervisor writes its lines about an exit after the container's last output. */
const JOURNAL_LINES = 20;

/**
 * Fills the log with the runs of an earlier release, which kept none. `saved` is the view that this
 * machine saved before it went down. The journal shows how each of its containers has ended.
 */
export async function recoverEarlierRuns(
  runs: RunLog,
  saved: ClusterView,
  machineId: string,
  supervisor: Pick<LocalSupervisor, "journal" | "content">,
): Promise<void> {
  for (const unit of saved.scheduledOn(machineId)) {
    const launch = launchOf(saved, unit);
    // The status of an adopted unit is more exact.
    if (launch === undefined || supervisor.content(unit) !== undefined) continue;
    const file = parseUnit(unit, saved.units.get(unit)?.value.content ?? "");
    if (!file.isComposeService && !file.isOneOff) continue;
    const messages: string[] = [];
    for await (const { source, message } of supervisor.journal(unit, { lines: JOURNAL_LINES })) {
      messages.push(source === "supervisor" ? message : "");
    }
    const exit = file.model?.container && lastExit(messages);
    const restart = file.model?.service?.restart;
    const isFinal = restart === "no" || (restart === "on-failure" && exit?.failed === false);
    const hasWaited = messages.length > 0 && conditionsOf(file.model).length > 0;
    if (exit && isFinal) runs.set(unit, { launch, exit });
    else if (startsOnce(file) || hasWaited) runs.set(unit, { launch });
  }
  runs.save();
  await runs.synced();
}

/** Returns the exit of the latest run, unless that run was stopped or had not ended. */
function lastExit(messages: readonly string[]): Exit | undefined {
  const run = messages.slice(messages.findLastIndex((one) => one.startsWith("Starting ")) + 1);
  const first = run.find((one) => /^(Main process exited|Stopping |Failed at step )/.test(one));
  const code = /^Main process exited, code=exited, status=(\d+)/.exec(first ?? "")?.[1];
  return code === undefined ? undefined : { code: Number(code), failed: code !== "0" };
}
