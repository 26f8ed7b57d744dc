import type { Outcome } from "./outcome.js";
import type { Scenario } from "./scenarios.js";

/** Taken from the log: systemd forgets a unit that is dead, and its result with it. */
export function unitsFromLog(log: readonly string[], scenario: Scenario): Outcome["units"] {
  const outcomes: Record<string, { states: string[]; result: string }> = {};
  for (const unit of scenario.units.keys()) {
    // Targets say it with a small letter and without a colon.
    const lines = log
      .filter((line) => line.startsWith(`${unit}: `) || line.startsWith(`${unit} changed`))
      .map((line) => line.slice(unit.length).replace(/^:? (c?)/, (_, c) => c.toUpperCase()));
    const stem = unit.slice(scenario.name.length + 1);
    outcomes[stem] = { states: lines.flatMap(changedTo), result: "success" };
    const end = lines.findLast((line) =>
      /^(Failed with|Skipped due|Deactivated|Changed (?:dead|failed) -> (?!failed|dead|auto-restart)|Changed failed -> dead)/.test(
        line,
      ),
    );
    const [, result] = /^(?:Failed|Skipped).*'(.*)'/.exec(end ?? "") ?? [];
    if (result !== undefined) outcomes[stem].result = result;
  }
  return outcomes;
}

function changedTo(line: string): string[] {
  const [, from, to] = /^Changed (\S+) -> (\S+)$/.exec(line) ?? [];
  return to === undefined || from === to ? [] : [to];
}

/** Its word of every state that it finds again after a reading of all files is no change. */
export function withoutReadings(log: readonly string[]): readonly string[] {
  let reads = false;
  return log.filter((line) => {
    if (line === "Reloading.") reads = true;
    const isChange = !reads;
    if (line.startsWith("Invoking unit catchup() handlers")) reads = false;
    return isChange;
  });
}
