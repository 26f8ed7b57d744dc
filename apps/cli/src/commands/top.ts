import { setTimeout as sleep } from "node:timers/promises";
import type { MachineReport, Reports, UnitUsage } from "@flotilla/client";
import type { Command } from "commander";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { formatOption } from "../output/format-option.js";
import { forStream } from "../output/printable.js";
import { type Columns, rowsText } from "../output/rows.js";
import { bytes } from "../output/times.js";

/** The current resource usage of a unit on one machine. */
interface Row extends UnitUsage {
  readonly machine: string;
  /**
   * Percent of one CPU since the previous sample. Absent if the machine does not report CPU time.
   */
  readonly cpuPercent?: number;
}

const COLUMNS: Columns<Row> = {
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

type Sample = Reports & { readonly at: number };

async function look(api: Context["api"]): Promise<Sample> {
  return { ...(await api.reports()), at: performance.now() };
}

/** Computes the units' usage between two samples, busiest first. */
export function usage(before: Sample, now: Sample): Row[] {
  const earlier = new Map<string, number>();
  for (const { machine, units } of before.reports) {
    for (const { unit, cpuUsec } of units) earlier.set(`${machine} ${unit}`, cpuUsec ?? 0);
  }
  const passedUsec = (now.at - before.at) * 1_000;
  const rows = now.reports.flatMap(({ machine, name, units }) =>
    units.map((unit): Row => {
      const { cpuUsec } = unit;
      if (cpuUsec === undefined) return { ...unit, machine: name };
      const known = earlier.get(`${machine} ${unit.unit}`) ?? 0;
      // The counter of a restarted unit begins at zero.
      const spent = cpuUsec >= known ? cpuUsec - known : cpuUsec;
      return { ...unit, machine: name, cpuPercent: (spent / passedUsec) * 100 };
    }),
  );
  return rows.sort(
    (a, b) =>
      (b.cpuPercent ?? 0) - (a.cpuPercent ?? 0) || (b.memoryBytes ?? 0) - (a.memoryBytes ?? 0),
  );
}

function machineText({ name, cpus, load, memory, units }: MachineReport): string {
  const used = memory.totalBytes - memory.freeBytes;
  const of = `${bytes(used)} of ${bytes(memory.totalBytes)}`;
  return `${name}: load ${load.toFixed(2)} on ${cpus} CPUs, memory ${of}, ${units.length} units`;
}
