import { readFile } from "node:fs/promises";
import type { AcmeSettings, IngressCertificate, IngressRoute } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../../context.js";
import { CliError } from "../../errors.js";
import { formatOption } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { addAddresses } from "./addresses.js";

const DIRECTORIES: ReadonlyMap<string, string> = new Map([
  ["letsencrypt", "https://acme-v02.api.letsencrypt.org/directory"],
  ["letsencrypt-staging", "https://acme-staging-v02.api.letsencrypt.org/directory"],
]);

interface AcmeOptions {
  readonly directory?: string;
  readonly email?: string;
  readonly directoryCa?: string;
  readonly off?: true;
}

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
      "host,path,units,healthy,backends,certificate",
    )
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(({ fields }: { fields: string }, command: Command) =>
      list(context(command), fields.split(",")),
    );
  addAddresses(ingress, context);
  ingress
    .command("acme")
    .description("show or change how certificates are ordered")
    .option(
      "--directory <url>",
      `ACME directory, or ${[...DIRECTORIES.keys()].join(" or ")}; accepts the CA's terms of service`,
    )
    .option("--email <address>", "contact address of the ACME account; empty removes it")
    .option("--directory-ca <file>", "PEM file of the CA that signed the directory's certificate")
    .addOption(
      new Option("--off", "stop ordering certificates").conflicts([
        "directory",
        "email",
        "directoryCa",
      ]),
    )
    .addOption(formatOption())
    .action((options: AcmeOptions, command: Command) => acme(context(command), options));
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
    healthy: (route) => `${healthy(route).length}/${route.backends.length}`,
    backends: (route) =>
      healthy(route)
        .map(({ address }) => address)
        .join(", "),
    certificate: ({ certificate }) => certificateText(certificate),
  };
  await output.show(routes, (all) => rowsText(all, columns, fields, output));
  if (output.isData || routes.length === 0) return;
  const problems = [
    ...(proxies.length === 0 ? ["no machine runs Caddy"] : []),
    ...proxies.flatMap(({ error }) => error ?? []),
    ...routes.flatMap(({ host, certificate }) =>
      certificate?.error ? `${host}: ${certificate.error}` : [],
    ),
  ];
  for (const problem of new Set(problems)) warn(`${problem}; see flotilla doctor`);
}

function certificateText(certificate: IngressCertificate | undefined): string {
  if (certificate === undefined) return "none (HTTP)";
  const { state, source, expiresAt } = certificate;
  if (expiresAt === undefined) return state;
  return `${state} (${source}, until ${new Date(expiresAt).toISOString().slice(0, 10)})`;
}

async function acme({ api, output }: Context, options: AcmeOptions): Promise<void> {
  const { directory, email, directoryCa, off } = options;
  let { acme: settings } = await api.ingress.info();
  if ((directory ?? email ?? directoryCa ?? off) !== undefined) {
    settings = off ? {} : await changed(settings, options);
    await api.ingress.setAcme(settings);
    settings = (await api.ingress.info()).acme;
  }
  await output.show(settings, ({ directory: url, email: contact = "none", ca }) => {
    if (url === undefined) return "ACME is off. Turn it on with --directory.\n";
    const trust = ca === undefined ? "public roots" : "given CA";
    return `Directory: ${url}\nE-mail:    ${contact}\nTrust:     ${trust}\n`;
  });
}

async function changed(current: AcmeSettings, options: AcmeOptions): Promise<AcmeSettings> {
  const directory =
    DIRECTORIES.get(options.directory ?? "") ?? options.directory ?? current.directory;
  const email = options.email ?? current.email;
  // A CA belongs to its directory.
  let ca = directory === current.directory ? current.ca : undefined;
  if (options.directoryCa !== undefined) {
    ca = await readFile(options.directoryCa, "utf8").catch((error: unknown) => {
      throw new CliError(`cannot read --directory-ca: ${messageOf(error)}`);
    });
  }
  return {
    ...(directory !== undefined && { directory }),
    ...(email && { email }),
    ...(ca !== undefined && { ca }),
  };
}
