import { setTimeout as sleep } from "node:timers/promises";
import type { Client, IngressInfo, PutDashboard } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { formatOption } from "../../output/format-option.js";
import { linkLines, reachable } from "./login-link.js";
import { showOwnProxy } from "./own-proxy.js";

/** The longest wait for the proxies and the certificate, in milliseconds. */
const READY_MS = 90_000;
const POLL_MS = 250;

/** Adds `flotilla dashboard expose` and `unexpose`. */
export function addExposure(dashboard: Command, context: ContextOf): void {
  // `dashboard` has an --output of its own, which takes the value wherever it is on the line.
  dashboard.hook("preSubcommand", (_, subcommand) => {
    subcommand.setOptionValue("output", dashboard.getOptionValue("output"));
  });
  dashboard
    .command("expose <host>")
    .description("serve the dashboard under a host name, through ingress or your own proxy")
    .addOption(
      new Option(
        "--tls <source>",
        "use ingress, with this source of the certificate (at first: auto)",
      ).choices(["auto", "acme", "internal"]),
    )
    .addOption(
      new Option(
        "--via <proxy>",
        "use your own proxy: PROJECT/SERVICE, a unit, or external if Flotilla does not run it; the host may then end in :PORT",
      ).conflicts("tls"),
    )
    .addOption(formatOption())
    .action((host: string, { tls, via }: Omit<PutDashboard, "host">, command: Command) =>
      expose(context(command), { host, ...(tls && { tls }), ...(via !== undefined && { via }) }),
    );
  dashboard
    .command("unexpose")
    .description("stop serving the dashboard under its host name")
    .addOption(formatOption())
    .action((_: unknown, command: Command) => unexpose(context(command)));
}

async function expose(context: Context, request: PutDashboard): Promise<void> {
  const { api, output, note, warn } = context;
  const result = await api.dashboard.expose(request);
  if (result.upstream !== undefined) return await showOwnProxy(context, result);
  const { host, warnings } = result;
  for (const warning of warnings) warn(warning);

  const ingress = await waitUntilServed(api, host);
  const problems = ingress.proxies.flatMap(({ error }) => error ?? []);
  const certificate = ingress.routes.find((route) => route.host === host)?.certificate;
  if (certificate?.error) problems.push(`${host}: ${certificate.error}`);
  for (const problem of new Set(problems)) warn(harmless(`${problem}; see flotilla doctor`));
  if (certificate?.source === "internal") {
    note("Browsers warn about its certificate until they trust the one from flotilla ingress ca.");
  }

  const { url } = await api.dashboard.info();
  const link = reachable(await api.dashboard.createLink());
  const lines = [
    `Serving the dashboard at ${url}`,
    ...(link ? await linkLines(link, context) : []),
  ];
  await output.show({ host, url, link }, () => `${lines.join("\n")}\n`);
}

/** Returns the state of ingress once a proxy serves the host name. Throws if none does. */
async function waitUntilServed(api: Client, host: string): Promise<IngressInfo> {
  const deadline = performance.now() + READY_MS;
  for (;;) {
    const ingress = await api.ingress.info();
    const { proxies, routes } = ingress;
    const certificate = routes.find((route) => route.host === host)?.certificate;
    const working = proxies.filter(({ error }) => error === undefined);
    const isLoaded = working.length > 0 && !working.some(({ loading }) => loading);
    if (isLoaded && certificate?.source !== undefined) return ingress;

    const isHopeless = proxies.length > 0 && working.length === 0;
    if (isHopeless || performance.now() > deadline) {
      const cause = proxies[0]?.error ?? certificate?.error ?? "no proxy is ready";
      throw new CliError(`the dashboard is not served at ${host} yet: ${cause}`, {
        hint: "Flotilla keeps trying; see flotilla doctor, or undo it with flotilla dashboard unexpose",
      });
    }
    await sleep(POLL_MS);
  }
}

async function unexpose({ api, output }: Context): Promise<void> {
  const { host } = await api.dashboard.info();
  await api.dashboard.unexpose();
  const text =
    host === undefined
      ? "The dashboard has no host name.\n"
      : `Removed ${host}, and revoked all login links and logins.\n`;
  await output.show({ host }, () => text);
}
