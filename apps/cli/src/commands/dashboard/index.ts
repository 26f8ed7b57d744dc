import { spawn } from "node:child_process";
import { messageOf } from "@flotilla/internal";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { withFormat } from "../../output/format-option.js";
import { addExposure } from "./expose.js";
import { linkLines, type ReachableLink, reachable } from "./login-link.js";

interface Options {
  readonly port: string;
  readonly open: boolean;
}

/** The link for other devices, if there is one, and advice for the user. */
interface Offer {
  readonly link?: ReachableLink | undefined;
  readonly advice: readonly string[];
}

/** The local dashboard must open even while the store cannot save a link. */
const LINK_TIMEOUT_MS = 5_000;
const EXPOSE_ADVICE = "flotilla dashboard expose HOST serves it under a host name.";

/** `flotilla dashboard`: opens the web dashboard, logged in with the CLI's credentials. */
export function addDashboard(program: Command, context: ContextOf, environment: Environment): void {
  const dashboard = withFormat(program.command("dashboard"))
    .description("open the web dashboard, and print a login link for a phone; runs until Ctrl-C")
    .option("--port <port>", "local port to listen on; 0 chooses a free one", "0")
    .option("--no-open", "print the link without opening a browser")
    .action((options: Options, command: Command) => run(context(command), options, environment));
  addExposure(dashboard, context);
}

async function run(context: Context, options: Options, environment: Environment): Promise<void> {
  const port = Number(options.port);
  if (!/^\d+$/.test(options.port) || port > 65_535) {
    throw new CliError(`--port: "${options.port}" is not a port from 0 to 65535`, { exitCode: 2 });
  }
  // Reports a wrong endpoint or login here, not in the browser.
  await context.api.cluster();
  const { startProxy } = await import("./proxy.js");
  const proxy = await startProxy(context.connect(), port).catch((error: Error) => {
    throw new CliError(`cannot listen on port ${port}: ${error.message}`, {
      hint: "choose another --port, or leave it out",
    });
  });
  const stopped = new Promise((resolve) =>
    process.once("SIGINT", resolve).once("SIGTERM", resolve),
  );
  const { link, advice } = await offerLink(context);
  await context.output.show({ url: proxy.url, link }, () => `Dashboard: ${proxy.url}\n`);
  const browser = options.open ? browserOf(environment) : undefined;
  if (browser !== undefined) {
    spawn(browser, [proxy.oneTimeUrl], { stdio: "ignore", detached: true })
      .on("error", () => context.note(`cannot start ${browser}; open the link yourself`))
      .unref();
  } else if (options.open && environment["SSH_CONNECTION"] !== undefined) {
    const local = new URL(proxy.url).port;
    context.note(`To open it, run on your own computer: ssh -L ${local}:127.0.0.1:${local} HOST`);
  }
  context.note("Anyone on this computer who has that link has your access. Press Ctrl-C to stop.");
  if (!context.output.isData) {
    const lines = link === undefined ? [] : await linkLines(link, context);
    for (const line of ["", ...lines, ...advice]) context.note(line);
  }
  await stopped;
  await proxy[Symbol.asyncDispose]();
}

/** Makes a login link, if other devices can reach the dashboard. Never rejects. */
async function offerLink({ api }: Context): Promise<Offer> {
  const signal = AbortSignal.timeout(LINK_TIMEOUT_MS);
  try {
    const { host, url, problem } = await api.dashboard.info({ signal });
    if (url === undefined) return { advice: [`Other devices cannot reach it. ${EXPOSE_ADVICE}`] };
    if (problem !== undefined) {
      return { advice: [`Other devices cannot reach ${host}: ${problem}; see flotilla doctor.`] };
    }

    const link = reachable(await api.dashboard.createLink({ signal }));
    const advice = host ? [] : [`Browsers warn about the API's certificate. ${EXPOSE_ADVICE}`];
    return { link, advice };
  } catch (error) {
    return { advice: [`There is no login link for other devices: ${messageOf(error)}`] };
  }
}

function browserOf(environment: Environment): string | undefined {
  if (environment["BROWSER"]) return environment["BROWSER"];
  if (process.platform === "darwin") return "open";
  if (process.platform === "win32") return "explorer.exe";
  return environment["DISPLAY"] || environment["WAYLAND_DISPLAY"] ? "xdg-open" : undefined;
}
