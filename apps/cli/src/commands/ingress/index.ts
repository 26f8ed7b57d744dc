import type { IngressCertificate, IngressRoute } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { formatOption } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { addAcme } from "./acme.js";
import { addAddresses } from "./addresses.js";
import { addLogs } from "./logs.js";
import { addSettings } from "./settings.js";

/** Adds `flotilla ingress`. */
export function addIngress(program: Command, context: ContextOf): void {
  const ingress = program
    .command("ingress")
    .description("manage the host names that the cluster serves over HTTP and HTTPS");
  ingress
    .command("ls")
    .alias("list")
    .description("list host names with their backends and certificates")
    .option(
      "--fields <names>",
      "comma-separated columns",
      "host,path,units,healthy,backends,certificate,protection",
    )
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(({ fields }: { fields: string }, command: Command) =>
      list(context(command), fields.split(",")),
    );
  addAddresses(ingress, context);
  addLogs(ingress, context);
  addSettings(ingress, context);
  addAcme(ingress, context);
  ingress
    .command("ca")
    .description("print the root certificate of the ingress CA, for clients to trust")
    .addOption(formatOption())
    .action(async (_: unknown, command: Command) => {
      const { api, output } = context(command);
      const { internalCa: certificate } = await api.ingress.info();
      if (certificate === undefined) {
        throw new CliError("the ingress CA does not exist yet", {
          hint: "it is created for the first host name that needs it; see flotilla ingress ls",
        });
      }
      await output.show({ certificate }, () => certificate);
    });
}

async function list({ api, output, warn }: Context, fields: string[]): Promise<void> {
  const { routes, proxies } = await api.ingress.info();
  const healthy = ({ backends }: IngressRoute) => backends.filter((backend) => backend.healthy);
  const columns: Columns<IngressRoute> = {
    host: ({ host }) => host,
    path: ({ path }) => path,
    units: ({ owners }) => owners.join(", "),
    healthy: (route) =>
      route.redirect ? "-" : `${healthy(route).length}/${route.backends.length}`,
    backends: (route) =>
      (route.redirect && `redirect to ${route.redirect}`) ??
      healthy(route)
        .map(({ address }) => address)
        .join(", "),
    certificate: ({ certificate }) => certificateText(certificate),
    protection: ({ protection = [], closed }) =>
      `${protection.join(", ") || "-"}${closed ? " (closed)" : ""}`,
  };
  await output.show(routes, (all) => rowsText(all, columns, fields, output));
  if (output.isData || routes.length === 0) return;
  const problems = [
    ...(proxies.length === 0 ? ["no machine runs Caddy"] : []),
    ...proxies.flatMap(({ error }) => error ?? []),
    ...routes.flatMap(({ host, path, closed }) => (closed ? `${host}${path}: ${closed}` : [])),
    ...routes.flatMap(({ host, certificate }) =>
      certificate?.error ? `${host}: ${certificate.error}` : [],
    ),
  ];
  for (const problem of new Set(problems)) warn(harmless(`${problem}; see flotilla doctor`));
}

function certificateText(certificate: IngressCertificate | undefined): string {
  if (certificate === undefined) return "none (HTTP)";
  const { state, source, expiresAt } = certificate;
  if (expiresAt === undefined) return state;
  return `${state} (${source}, until ${new Date(expiresAt).toISOString().slice(0, 10)})`;
}
