import { NodeError } from "../../../errors.js";
import { shellWord } from "../../../shell-word.js";
import type { BackupContext } from "../context.js";
import { type Item, listItems } from "../items.js";
import { settingsOf } from "../settings.js";
import { planRestore, type Source } from "./plan-restore.js";

/** The way to bring data back from the backups, because its machine is down. */
export interface RestoreAdvice {
  /** To be run in this order. */
  readonly commands: string[];
  readonly machineName: string;
  /** The volumes that these commands cannot bring back. */
  readonly lacking: string[];
}

/** These say where a unit is now, not where it can run. */
const MOVABLE = ["MachineID", "MachineOf", "Failures"];

/** Returns restores that {@link planRestore} accepts for the lost data of some units and volumes. */
export function adviseRestore(
  known: BackupContext,
  group: { readonly units: readonly string[]; readonly volumes: readonly string[] },
  target?: string,
): RestoreAdvice | undefined {
  const { view, planner } = known;
  if (settingsOf(view) === undefined) return undefined;
  const items = listItems(known);
  const own = items.filter(
    ({ name, users }) =>
      group.volumes.includes(name) || users.some((unit) => group.units.includes(unit)),
  );
  const lost = own.filter(({ machine }) => machine !== "" && !view.machines.has(machine));
  const sources = items.flatMap((item) => lastBackupOf(known, item) ?? []);
  const verdicts = [...new Set(lost.flatMap(({ users }) => users))].flatMap((unit) =>
    planner.current().explain(unit),
  );
  // The data that has survived, or was restored already, decides the machine.
  const survivor = target ?? own.find(({ machine }) => view.machines.has(machine))?.machine;
  for (const [id, { value }] of view.machines) {
    const refusals = verdicts.flatMap((one) => (one.machine === id ? one.refusals : []));
    if ((survivor ?? id) !== id || refusals.some(({ option }) => !MOVABLE.includes(option)))
      continue;
    const commands: string[] = [];
    const restored = new Set<Item | undefined>();
    for (const item of lost) {
      if (restored.has(item)) continue;
      try {
        const { steps } = planRestore(known, items, sources, {
          volume: item.name,
          machine: value.name,
        });
        if (!steps.some((step) => step.item === item)) continue;
        for (const step of steps) restored.add(step.item);
        commands.push(restoreCommand(item.name, value.name));
      } catch (error) {
        if (!(error instanceof NodeError)) throw error;
      }
    }
    const lacking = lost.filter(
      (item) => item.type === "volume" && !item.owner && !restored.has(item),
    );
    if (commands.length === 0) continue;
    return { commands, machineName: value.name, lacking: lacking.map(({ name }) => name) };
  }
  return undefined;
}

/** Returns the command that restores a volume or a path in place of a machine that is down. */
export function restoreCommand(name: string, machine: string): string {
  return `flotilla backup restore ${shellWord(name)} --machine ${machine}`;
}

function lastBackupOf(
  { view }: BackupContext,
  { key, type, name, method }: Item,
): Source | undefined {
  const last = view.records.backupResult.get(key)?.value.last;
  return (
    last && {
      id: last.snapshot ?? "",
      item: key,
      time: last.at,
      method: last.method ?? method,
      [type]: name,
    }
  );
}
