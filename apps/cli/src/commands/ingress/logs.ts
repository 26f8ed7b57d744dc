import { setTimeout as sleep } from "node:timers/promises";
import { ClientError, type IngressRequest } from "@flotilla/client";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { withFormat } from "../../output/format-option.js";
import { machineNames } from "../../output/machine-names.js";
import { printable } from "../../output/printable.js";

interface LogFlags {
  readonly follow?: true;
  readonly lines: string;
}

const POLL_MS = 1_000;
/** The most entries that one answer can have. */
const LINES_MAX = 10_000;

/** Adds `flotilla ingress logs`. */
export function addLogs(ingress: Command, context: ContextOf): void {
  withFormat(ingress.command("logs [host]"))
    .description("print the requests that all machines have answered, or those for one host name")
    .option("-f, --follow", "keep printing new requests")
    .option("-n, --lines <n>", `number of recent requests, at most ${LINES_MAX}`, "100")
    .action((host: string | undefined, flags: LogFlags, command: Command) =>
      logs(context(command), host, flags),
    );
}

async function logs(context: Context, host: string | undefined, flags: LogFlags): Promise<void> {
  const { api, output, note } = context;
  if (!/^\d+$/.test(flags.lines) || Number(flags.lines) > LINES_MAX) {
    const message = `--lines: "${flags.lines}" is not a number from 0 to ${LINES_MAX}`;
    throw new CliError(message, { exitCode: 2 });
  }
  if (host !== undefined && !/^(\*\.)?[\w.-]+$/.test(host)) {
    const hint = "give it without a scheme, port or path";
    throw new CliError(`"${host}" is not a host name`, { hint, exitCode: 2 });
  }
  const [nameOf, { settings, routes }] = await Promise.all([
    machineNames(context),
    api.ingress.info(),
  ]);
  if (settings?.accessLog === false) {
    note("the access log is off; turn it on with flotilla ingress settings --access-log on");
  }
  const names = [host, host?.replace(/^[^.]+/, "*")].map((name) => name?.toLowerCase());
  const isKnown = host?.startsWith("*") || routes.some((route) => names.includes(route.host));
  if (host !== undefined && !isKnown) note(`flotilla ingress ls lists no route for ${host}`);
  const text = (request: IngressRequest): string => {
    const { time, machine, client, user = "-", method, path, status, bytes, durationMs } = request;
    const who = `${new Date(time).toISOString()} ${nameOf(machine)} ${client} ${user}`;
    const answer = `${status} ${bytes}B ${durationMs.toFixed(1)}ms`;
    return `${printable(`${who} ${method} ${request.host}${path} ${answer}`)}\n`;
  };
  const selection = host === undefined ? {} : { host };
  let log = await api.ingress.logs({ ...selection, lines: Number(flags.lines) });
  let reported: readonly string[] = [];
  for (;;) {
    const { requests, cursor, errors } = log;
    for (const error of errors) if (!reported.includes(error)) note(printable(error));
    reported = errors;
    if (!flags.follow) return await output.show(requests, (all) => all.map(text).join(""));
    for (const request of requests) await output.next(request, text);
    await sleep(POLL_MS);
    log = await api.ingress.logs({ ...selection, lines: LINES_MAX, cursor }).catch((error) => {
      // A manager may be restarting. The cursor is valid on all of them.
      if (!ClientError.is(error) || (error.status ?? 500) < 500) throw error;
      return { requests: [], cursor, errors: [error.message] };
    });
    if (log.requests.length === LINES_MAX) note("requests arrive too fast, so some are left out");
  }
}
