import type { MoveResult, VolumeSnapshot } from "@flotilla/client";
import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { formatOption } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { ago } from "../../output/times.js";

const COLUMNS: Columns<VolumeSnapshot> = {
  id: ({ id }) => id,
  created: ({ createdAt }) => ago(Date.now() - createdAt),
  machine: ({ machineName }) => machineName,
  volumes: ({ volumes }) => volumes.join(", "),
};

/** Adds `flotilla volume snapshot`. */
export function addSnapshots(volume: Command, context: ContextOf): void {
  const snapshot = volume.command("snapshot").description("manage the snapshots of volumes");
  snapshot
    .command("create <volume>")
    .description("capture a volume and its units' other volumes at one instant; print the ID")
    .addOption(formatOption())
    .action(async (name: string, _options: object, command: Command) => {
      const { api, output } = context(command);
      await output.show(await api.volumes.createSnapshot(name), ({ id }) => `${id}\n`);
    });
  snapshot
    .command("ls [volume]")
    .alias("list")
    .description("list the snapshots on the machines that are up")
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(async (name: string | undefined, _options: object, command: Command) => {
      const { api, output } = context(command);
      const all = await api.volumes.snapshots();
      const chosen = all.filter(({ volumes }) => name === undefined || volumes.includes(name));
      await output.show(chosen, (rows) => rowsText(rows, COLUMNS, Object.keys(COLUMNS), output));
    });
  snapshot
    .command("restore <snapshot>")
    .description("restart the units of a snapshot's volumes on its data; keep the present data")
    .addOption(formatOption())
    .action(async (id: string, _options: object, command: Command) => {
      const { api, output } = context(command);
      await output.show(await api.volumes.restoreSnapshot(id), restoredText);
    });
  snapshot
    .command("rm <snapshots...>")
    .alias("remove")
    .description("delete snapshots")
    .addOption(formatOption())
    .action(async (ids: string[], _options: object, command: Command) => {
      const { api, output } = context(command);
      await using outcomes = output.outcomes<{ id: string; result: "removed" }>();
      for (const id of new Set(ids)) {
        await api.volumes.removeSnapshot(id);
        await outcomes.add({ id, result: "removed" }, `Removed snapshot ${id}\n`);
      }
    });
}

function restoredText({ volumes, machineName }: MoveResult): string {
  const names = volumes.join(" ");
  return `Restored ${volumes.join(", ")} on ${machineName}\nAny data that it replaced stays until flotilla volume rm --orphaned ${names}\n`;
}
