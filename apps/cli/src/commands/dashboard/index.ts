import { spawn } from "node:child_process";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../global-options.js";
import { withFormat } from "../../output/format-option.js";

interface Options {
  readonly port: string;
  readonly open: boolean;
}

/** `flotilla dashboard`: opens the web dashboard, logged in with the CLI's credentials. */
export function addDashboard(program: Command, context: ContextOf, environment: Environment): void {
  withFormat(program.command("dashboard"))
    .description("open the web dashboard in a browser; runs until you press Ctrl-C")
    .option("--port <port>", "local port to listen on; 0 chooses a free one", "0")
    .option("--no-open", "print the link without opening a browser")
    .action((options: Options, command: Command) => run(context(command), options, environment));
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
  await context.output.show({ url: proxy.url }, () => `Dashboard: ${proxy.url}\n`);
  const browser = options.open ? browserOf(environment) : undefined;
  if (browser !== undefined) {
    spawn(browser, [proxy.oneTimeUrl], { stdio: "ignore", detached: true })
      .on("error", () => context.warn(`cannot start ${browser}; open the link yourself`))
      .unref();
  } else if (options.open && environment["SSH_CONNECTION"] !== undefined) {
    const local = new URL(proxy.url).port;
    context.warn(`To open it, run on your own computer: ssh -L ${local}:127.0.0.1:${local} HOST`);
  }
  context.warn("Anyone on this computer who has the link has your access. Press Ctrl-C to stop.");
  await stopped;
  await proxy[Symbol.asyncDispose]();
}

function browserOf(environment: Environment): string | undefined {
  if (environment["BROWSER"]) return environment["BROWSER"];
  if (process.platform === "darwin") return "open";
  if (process.platform === "win32") return "explorer.exe";
  return environment["DISPLAY"] || environment["WAYLAND_DISPLAY"] ? "xdg-open" : undefined;
}
