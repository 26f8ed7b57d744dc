import { acceptOptions } from "@flotilla/client/internal";
import { shellWord } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import type { DataAdvice, Rescue } from "../../../state/data/data-advice.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { attempt } from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import { type Item, listItems, volumeKey } from "../items.js";
import type { Source } from "../layers.js";
import { settingsOf } from "../settings.js";
import { planRestore } from "./plan-restore.js";

/** Returns this feature's part in the hints for lost data. */
export function backupAdvice(known: BackupContext): DataAdvice {
  const lastOf = (name: string) => known.view.records.backupResult.get(volumeKey(name))?.value.last;
  return {
    backedUpAt: (name) => lastOf(name)?.at,
    dump: (name) =>
      lastOf(name)?.method === "dump" ? `flotilla backup dump ${shellWord(name)}` : undefined,
    restore: (lost, machine) => adviseRestore(known, lost, machine),
  };
}

/** Returns restores on a machine that {@link planRestore} accepts, for some volumes and the other lost data of some units. */
export function adviseRestore(
  known: BackupContext,
  { units, volumes }: { readonly units: readonly string[]; readonly volumes: readonly string[] },
  machine: string,
): Rescue | undefined {
  const { view } = known;
  if (settingsOf(view) === undefined) return undefined;
  const items = listItems(known);
  const lost = items.filter((item) =>
    item.type === "volume" && !item.owner
      ? volumes.includes(item.name)
      : item.machine !== "" &&
        !view.machines.has(item.machine) &&
        item.users.some((unit) => units.includes(unit)),
  );
  const sources = items.flatMap((item) => lastBackupOf(known, item) ?? []);
  const name = nameOfMachine(view, machine);
  const commands: string[] = [];
  const restored = new Set<Item | undefined>();
  for (const item of lost) {
    if (restored.has(item)) continue;
    const plan = attempt(() =>
      planRestore(known, items, sources, { volume: item.name, machine: name }),
    );
    if (NodeError.is(plan) || !plan.steps.some((step) => step.item === item)) continue;
    for (const step of plan.steps) restored.add(step.item);
    const options = acceptOptions(plan.notices.consequences);
    commands.push(`${restoreCommand(item.name, name)} ${options}`.trimEnd());
  }
  const back = volumes.filter((one) => [...restored].some((item) => item?.name === one));
  return commands.length === 0 ? undefined : { commands, volumes: back, machine };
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
