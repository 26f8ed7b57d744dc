import type { AlertReceiver, AlertType } from "@flotilla/client";
import { formatTimeSpan } from "@flotilla/units";
import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../command-context.js";
import { CliError } from "../errors.js";
import { readValue } from "../input/secret-value.js";
import { spanOption } from "../options/span-option.js";
import { withFormat } from "../output/format-option.js";
import { type Columns, rowsText } from "../output/rows.js";
import { ago } from "../output/times.js";

interface AddOptions {
  readonly name?: string;
  readonly type?: AlertType;
  readonly after?: string;
  readonly every?: string;
  readonly severity: AlertReceiver["severity"];
  readonly updates?: boolean;
}

/** Adds `flotilla alert`. */
export function addAlerts(program: Command, context: ContextOf): void {
  const alert = program
    .command("alert")
    .description("send the findings of doctor to webhooks, Slack, Discord or ntfy");
  withFormat(alert.command("add <url>"))
    .description("add a receiver; - reads the URL from standard input")
    .option("--name <name>", "name of the receiver (default: its type)")
    .addOption(
      new Option(
        "--type <type>",
        "format of the requests (default: slack or ntfy if the URL shows it, otherwise json)",
      ).choices(["json", "slack", "ntfy", "heartbeat"]),
    )
    .option("--after <span>", "time that a finding must last before it is sent (default: 1min)")
    .option("--every <span>", "time between heartbeats (default: 1min)")
    .addOption(
      new Option("--severity <severity>", "lowest severity that is sent")
        .choices(["warning", "error"])
        .default("warning"),
    )
    .option("--updates", "also announce each automatic image update that has succeeded")
    .action((url: string, options: AddOptions, command: Command) =>
      add(context(command), url, options),
    );
  withFormat(alert.command("ls"))
    .alias("list")
    .description("list the receivers, without their URLs")
    .option("--no-legend", "omit the heading")
    .action((_: unknown, command: Command) => list(context(command)));
  withFormat(alert.command("rm <name>"))
    .alias("remove")
    .description("remove a receiver")
    .action(async (name: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      await api.alerts.remove(name);
      await output.show({ name, result: "removed" }, () => `Removed ${name}\n`);
    });
  withFormat(alert.command("test [names...]"))
    .description("send a test message to these receivers, or to all")
    .action((names: string[], _: unknown, command: Command) => test(context(command), names));
}

async function add({ api, output, note }: Context, given: string, options: AddOptions) {
  const url = given === "-" ? (await readValue("-", note)).toString("utf8").trim() : given;
  const type = options.type ?? typeOf(url);
  const [used, unused] =
    type === "heartbeat" ? (["every", "after"] as const) : (["after", "every"] as const);
  if (options[unused] !== undefined) {
    throw new CliError(`--${unused} does not apply to a receiver of type ${type}`, {
      exitCode: 2,
      hint: `use --${used}, or give another --type`,
    });
  }
  const span = options[used];
  const delay = span === undefined ? {} : { delayMs: spanOption(`--${used}`, span) };
  const { severity, updates } = options;
  const body = { url, type, severity, ...delay, ...(updates && { updates }) };
  const added = await api.alerts.add(options.name ?? type, body);
  await output.show(
    added,
    ({ name }) => `Added the ${type} receiver ${name}. Try it with: flotilla alert test ${name}\n`,
  );
}

/** The node reports a URL that is not valid. */
function typeOf(url: string): AlertType {
  if (!URL.canParse(url)) return "json";
  const { hostname, pathname } = new URL(url);
  if (hostname === "hooks.slack.com" || pathname.endsWith("/slack")) return "slack";
  if (/(^|\.)discord(app)?\.com$/.test(hostname)) return "slack";
  return hostname.startsWith("ntfy.") ? "ntfy" : "json";
}

async function list({ api, output }: Context): Promise<void> {
  const columns: Columns<AlertReceiver> = {
    name: ({ name }) => name,
    type: ({ type }) => type,
    sends: ({ type, severity, delayMs, updates }) => {
      const what = severity === "error" ? "errors after" : "all after";
      const findings = `${type === "heartbeat" ? "every" : what} ${formatTimeSpan(delayMs)}`;
      return updates ? `${findings}, updates` : findings;
    },
    firing: ({ firing }) => String(firing.length),
    sent: ({ lastSentAt }) =>
      lastSentAt === undefined ? "" : `${ago(Date.now() - lastSentAt)} ago`,
    error: ({ error }) => error ?? "",
  };
  const receivers = await api.alerts.list();
  await output.show(receivers, (rows) => rowsText(rows, columns, Object.keys(columns), output));
}

async function test({ api, output }: Context, given: readonly string[]): Promise<void> {
  const names = given.length > 0 ? given : (await api.alerts.list()).map(({ name }) => name);
  if (names.length === 0) {
    throw new CliError("there are no receivers", { hint: "flotilla alert add URL adds one" });
  }
  await using outcomes = output.outcomes<{ name: string; result: string; reason?: string }>();
  const failures: string[] = [];
  for (const name of names) {
    const { error } = await api.alerts.test(name);
    if (error === undefined) {
      await outcomes.add({ name, result: "sent" }, `Sent a test message to ${name}\n`);
    } else {
      failures.push(`${name}: ${error}`);
      await outcomes.add({ name, result: "failed", reason: error }, "");
    }
  }
  if (failures.length === 0) return;
  throw new CliError(`cannot send a test message to ${failures.join("; ")}`, {
    hint: "check the receiver's URL, and that the server can reach it",
  });
}
