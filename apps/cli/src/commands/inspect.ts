import { getSystemErrorName } from "node:util";
import type { Explanation, UnitStatusReport } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { unitArgument } from "@flotilla/deploy/internal/units";
import type { Command } from "commander";
import { withContainerArguments } from "../cluster-units/pod-arguments.js";
import { Selection } from "../cluster-units/selection.js";
import type { Context, ContextOf } from "../command-context.js";
import { explanationLines } from "../descriptions/autoscaling.js";
import { standbyLines } from "../descriptions/standby.js";
import { Exit } from "../errors.js";
import { type JournalCommandOptions, journal } from "../journal/journal.js";
import { JOURNAL_FORMATS, journalText } from "../journal/line-text.js";
import { ignored } from "../options/global-options.js";
import { formatOption, withFormat } from "../output/format-option.js";
import {
  hostNames,
  type MachineNamer,
  machineLegend,
  machineNames,
  nameText,
} from "../output/machine-names.js";
import { printable } from "../output/printable.js";
import { ago, bytes, longTime } from "../output/times.js";

/** Adds `cat`, `status`, `journal`, `explain` and `cluster`. */
export function addInspection(program: Command, context: ContextOf): void {
  withFormat(program.command("cat <unit>"))
    .description("print a unit file exactly as it was submitted")
    .action((unit: string, _: unknown, command: Command) => cat(context(command), unit));
  withFormat(program.command("status <units...>"))
    .description(
      "show a unit's state, machine and recent log lines; exits with 3 if it is not running",
    )
    .addOption(ignored("--ssh-port <port>"))
    .action((units: string[], _: unknown, command: Command) => status(context(command), units));
  program
    .command("journal <units...>")
    .alias("logs")
    .description("print the logs of units; a template selects all of its instances")
    .option(
      "-l, --lines <n>",
      'number of recent lines, or "all" (default: 10, or all with --since)',
    )
    .option("-n, --tail <n>", "alias of --lines")
    .option("--since <time>", 'show lines since this time: 10min, today, "2026-12-23 10:00"')
    .option("-f, --follow", "keep printing new lines", false)
    .option("--sudo", "accepted for fleetctl compatibility; has no effect", false)
    .addOption(ignored("--ssh-port <port>"))
    .addOption(formatOption(JOURNAL_FORMATS))
    .action((units: string[], options: JournalCommandOptions, command: Command) =>
      journal(context(command), units, options),
    );
  withFormat(program.command("explain <unit>"))
    .description("explain a unit's placement, or why it has no machine")
    .action((unit: string, _: unknown, command: Command) => explain(context(command), unit));
  withFormat(program.command("cluster"))
    .description("show the cluster ID, the responding machine and the current leaders")
    .action((_: unknown, command: Command) => cluster(context(command)));
}

/**
 * `flotilla cat`: prints a unit file as submitted. JSON and YAML also include its pins and states.
 */
async function cat({ api, output }: Context, arg: string): Promise<void> {
  await output.show(
    await api.unit(unitArgument(arg).name.name),
    ({ content }) => splitPins(content).source,
  );
}

/** systemctl's exit code for a unit that does not run (LSB: "program is not running"). */
const NOT_RUNNING = 3;

/**
 * `flotilla status`: prints the status from every machine that has the unit, in systemctl's format.
 */
async function status(context: Context, args: readonly string[]): Promise<void> {
  const selection = new Selection(await withContainerArguments(context.api, args));
  const units = selection.among(selection.isOpen ? await context.api.units() : []);
  if (units.length === 0) throw selection.nothing();
  const reports: UnitStatusReport[] = [];
  let failure: unknown;
  for (const unit of units) {
    try {
      reports.push(...(await context.api.status(unit)));
    } catch (error) {
      // Like systemctl, report the other units before failing.
      failure ??= error;
    }
  }
  await context.output.show(reports, async (all) => {
    const hostOf = hostNames(context);
    const texts = all.map(async (report) =>
      statusText(report, await hostOf(report.machine), context),
    );
    return (await Promise.all(texts)).join("\n");
  });
  if (failure !== undefined) throw failure;
  if (reports.some(({ active }) => active === "inactive" || active === "failed")) {
    throw new Exit(NOT_RUNNING);
  }
}

function statusText(report: UnitStatusReport, host: string, { paint, output }: Context): string {
  const { name, description, active, sub, result, load } = report;
  const why = result === "success" ? "" : ` (Result: ${result})`;
  // systemctl says `failed` once.
  const state = active === sub ? active : `${active} (${sub})`;
  const colour = active === "failed" ? "red" : active === "active" ? "green" : "grey";
  const sign = active === "failed" ? "×" : active === "active" ? "●" : "○";
  const lines = [
    `${paint(colour, sign)} ${name}${description ? ` - ${printable(description)}` : ""}`,
    `     Loaded: ${load}`,
    `     Active: ${paint(colour, `${state}${why}`)} since ${longTime(report.changedAt)}; ${ago(Date.now() - report.changedAt)} ago`,
    `    Machine: ${output.terminal ? `${nameText(report.machine, host, output)}, ${report.ip}` : machineLegend(report.machine, report.ip, output.wide)}`,
  ];
  if (report.imageDigest) lines.push(`      Image: ${report.imageDigest}`);
  if (report.address) lines.push(`    Address: ${printable(report.address)}`);
  if (report.mainPid > 0) lines.push(`   Main PID: ${report.mainPid}`);
  else if (report.exitSignal) lines.push(`    Process: killed by ${report.exitSignal}`);
  else if (report.exitCode !== undefined)
    lines.push(`    Process: exited, status ${report.exitCode}`);
  if (report.statusText) lines.push(`     Status: "${printable(report.statusText)}"`);
  if (report.statusErrno !== undefined)
    lines.push(`      Error: ${getSystemErrorName(-report.statusErrno)}`);
  if (report.restarts > 0) lines.push(`   Restarts: ${report.restarts}`);
  if (report.healthFailure) {
    const { reason, at, restarts } = report.healthFailure;
    const count = restarts === 1 ? "1 restart" : `${restarts} restarts`;
    const when = `last unhealthy ${ago(Date.now() - at)} ago`;
    const now = report.health === undefined ? "" : `${report.health}; `;
    lines.push(`     Health: ${now}${count} by health checks; ${when}: ${printable(reason)}`);
  } else if (report.health) {
    lines.push(`     Health: ${report.health}`);
  }
  if (report.tasks !== undefined) lines.push(`      Tasks: ${report.tasks}`);
  if (report.memoryBytes !== undefined) lines.push(`     Memory: ${bytes(report.memoryBytes)}`);
  if (report.cpuUsec !== undefined)
    lines.push(`        CPU: ${(report.cpuUsec / 1_000_000).toFixed(3)}s`);
  const journal = report.journal.map((line) => journalText(line, "short", { host }));
  return `${[...lines, ...(journal.length === 0 ? [] : ["", ...journal])].join("\n")}\n`;
}

/** `flotilla explain`: shows where a unit runs, or why each machine rejects it. */
async function explain(context: Context, arg: string): Promise<void> {
  const { name, isTemplate, template = isTemplate ? name : undefined } = unitArgument(arg).name;
  const autoscalers = template === undefined ? [] : await context.api.scaling.autoscalers();
  const autoscaling = autoscalers.find((one) => one.template === template);
  const scaling = autoscaling ? explanationLines(autoscaling) : [];
  if (autoscaling && isTemplate) {
    // A template has no placement, and the cluster may have only its instances.
    return context.output.show({ unit: name, autoscaling }, () => `${scaling.join("\n")}\n`);
  }
  const explanation = await context.api.explain(name);
  await context.output.show({ ...explanation, ...(autoscaling && { autoscaling }) }, async () => {
    const nameOf = await machineNames(context);
    const names = explanation.machines.map(({ machine }) => nameOf(machine));
    const width = Math.max(...names.map(({ length }) => length));
    const lines = explanation.machines.map(({ fits, reasons, choice, load }, i) => {
      const order = choice === undefined ? "" : `, choice ${choice}`;
      const verdict = fits
        ? `fits${order}, has ${load} ${load === 1 ? "unit" : "units"}`
        : reasons.join("; ");
      return `  ${names[i]?.padEnd(width)}  ${verdict}`;
    });
    for (const { pool, reason } of explanation.pools ?? []) lines.push(`Pool ${pool}: ${reason}`);
    if (explanation.dataHint) lines.push(`hint: ${explanation.dataHint}`);
    lines.push(...(explanation.standbys ?? []).flatMap(standbyLines));
    const departures = (explanation.departures ?? []).map(
      ({ name, at, reason }) => `It left ${name} on ${longTime(at)} because ${reason}`,
    );
    return `${[headline(explanation, nameOf), ...lines, ...departures, ...scaling].join("\n")}\n`;
  });
}

function headline(
  { unit, global, target, reason, machines }: Explanation,
  nameOf: MachineNamer,
): string {
  if (global) {
    const able = machines.filter(({ fits }) => fits).length;
    return `${unit} is global, and fits ${able} of ${machines.length} machines (${reason})`;
  }
  if (target === undefined) return `${unit} has no machine: ${reason}`;
  return `${unit} is on ${nameOf(target)} (last decision: ${reason})`;
}

/** `flotilla cluster`: shows the cluster's identity and its leaders. */
async function cluster(context: Context): Promise<void> {
  await context.output.show(await context.api.cluster(), async (info) => {
    const nameOf = await machineNames(context);
    const { store, engine, dns } = info;
    const lines = [
      `cluster   ${info.clusterId}`,
      `answered  ${nameOf(info.machine)}, version ${info.version}`,
      `store     ${store.kind}, leader ${store.leader ?? "unknown"}, ${store.endpoints.join(",")}`,
      `engine    ${engine === undefined ? "no leader" : nameOf(engine)}`,
      ...(dns === undefined ? [] : [`dns       ${dns}, domain ${info.domain}`]),
    ];
    return `${lines.join("\n")}\n`;
  });
}
