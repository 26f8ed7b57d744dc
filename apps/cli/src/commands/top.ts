import { setTimeout as sleep } from "node:timers/promises";
import type { MachineReport } from "@flotilla/client";
import type { Command } from "commander";
import { type Sample, type UsageRow, usage } from "../cluster-units/usage.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { formatOption } from "../output/format-option.js";
import { forStream } from "../output/printable.js";
import { type Columns, rowsText } from "../output/rows.js";
import { bytes } from "../output/times.js";

const COLUMNS: Columns<UsageRow> = {
  unit: ({ unit }) => unit,
  machine: ({ machine }) => machine,
  cpu: ({ cpuPercent }) => (cpuPercent === undefined ? "" : `${cpuPercent.toFixed(1)}%`),
  memory: ({ memoryBytes }) => (memoryBytes === undefined ? "" : bytes(memoryBytes)),
  tasks: ({ tasks }) => (tasks === undefined ? "" : String(tasks)),
};

/**
 * Adds `flotilla top`, which shows the resource usage of all units. It refreshes on a terminal, and
 * otherwise prints once.
 */
export function addTop(program: Command, context: (command: Command) => Context): void {
  program
    .command("top")
    .description("show CPU, memory and tasks of units on all machines, busiest first")
    .option("--interval <seconds>", "refresh interval in seconds", "2")
    .option("--once", "print once and exit (the default if the output is not a terminal)", false)
    .addOption(formatOption())
    .action(
      async (options: { interval: string; once: boolean; output: string }, command: Command) => {
        const { api, output } = context(command);
        const pause = Number(options.interval) * 1_000;
        if (!(pause >= 100)) {
          throw new CliError(`--interval: "${options.interval}" must be at least 0.1 seconds`, {
            exitCode: 2,
          });
        }
        const repeats = process.stdout.isTTY && !options.once && !output.isData;
        let before = await look(api);
        do {
          await sleep(pause);
          const now = await look(api);
          const rows = usage(before, now);
          const text = rowsText(rows, COLUMNS, Object.keys(COLUMNS), output);
          if (!repeats) return output.show(rows, () => text);
          const lines = [...now.reports.map(machineText), "", ...text.split("\n")];
          const shown = lines.slice(0, process.stdout.rows - 1).join("\n");
          // Turn auto-wrap off during the write, so that the terminal truncates long lines.
          const screen = `\x1b[?7l\x1b[H\x1b[J${forStream(process.stdout, shown)}\x1b[?7h`;
          // Not through `output`, which would show these escapes as text.
          await new Promise((resolve) => process.stdout.write(screen, resolve));
          before = now;
        } while (repeats);
      },
    );
}

async function look(api: Context["api"]): Promise<Sample> {
  return { ...(await api.reports()), at: performance.now() };
}

function machineText({ name, cpus, load, memory, units }: MachineReport): string {
  const used = memory.totalBytes - memory.freeBytes;
  const of = `${bytes(used)} of ${bytes(memory.totalBytes)}`;
  return `${name}: load ${load.toFixed(2)} on ${cpus} CPUs, memory ${of}, ${units.length} units`;
}
