import { readFile } from "node:fs/promises";
import type { AcmeDnsSettings, PutAcmeSettings } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { type Command, Option } from "commander";
import { requireKeptSettings } from "../../cluster/kept-settings.js";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { withFormat } from "../../output/format-option.js";
import { collectList, switchOption } from "./settings.js";

const DIRECTORIES: ReadonlyMap<string, string> = new Map([
  ["letsencrypt", "https://acme-v02.api.letsencrypt.org/directory"],
  ["letsencrypt-staging", "https://acme-staging-v02.api.letsencrypt.org/directory"],
]);

interface AcmeFlags {
  readonly directory?: string;
  readonly email?: string;
  readonly directoryCa?: string;
  readonly eabKeyId?: string;
  readonly eabSecret?: string;
  readonly dns?: string;
  readonly dnsCredentials?: string;
  readonly dnsDomains?: string[];
  readonly dnsResolvers?: string[];
  readonly dnsPropagationCheck?: "on" | "off";
  readonly off?: true;
}

const DNS_FLAGS = ["dnsCredentials", "dnsDomains", "dnsResolvers", "dnsPropagationCheck"] as const;
const FLAGS = [
  ...(["directory", "email", "directoryCa", "eabKeyId", "eabSecret", "dns"] as const),
  ...DNS_FLAGS,
];

/** Adds `flotilla ingress acme`. */
export function addAcme(ingress: Command, context: ContextOf): void {
  withFormat(ingress.command("acme"))
    .description("show or change how certificates are ordered")
    .option(
      "--directory <url>",
      `ACME directory, or ${[...DIRECTORIES.keys()].join(" or ")}; accepts the CA's terms of service`,
    )
    .option("--email <address>", "contact address of the ACME account; empty removes it")
    .option(
      "--directory-ca <file>",
      "PEM file of the CA that signed the directory's certificate; empty removes it",
    )
    .option("--eab-key-id <id>", "key ID for external account binding; empty removes the binding")
    .option("--eab-secret <secret>", "name of the secret with the binding's HMAC key")
    .option("--dns <provider>", "use DNS-01 with this provider of lego; empty turns it off")
    .option(
      "--dns-credentials <secret>",
      "name of the secret with the provider's NAME=VALUE lines; empty removes it",
    )
    .option(
      "--dns-domains <domains>",
      "comma-separated domains that use DNS-01; empty means all",
      collectList,
    )
    .option(
      "--dns-resolvers <addresses>",
      "comma-separated HOST[:PORT] for lego's queries; empty means the machine's",
      collectList,
    )
    .addOption(
      switchOption("--dns-propagation-check", "wait until the zone's name servers have the record"),
    )
    .addOption(
      new Option("--off", "stop ordering certificates, and remove these settings").conflicts(FLAGS),
    )
    .action((flags: AcmeFlags, command: Command) => acme(context(command), flags));
}

async function acme({ api, output }: Context, flags: AcmeFlags): Promise<void> {
  const info = await api.ingress.info();
  // A limited caller gets no settings, which would read as "ACME is off".
  const caller = info.settings ? undefined : await api.membership.whoami().catch(() => undefined);
  if (caller?.project) {
    const cause = `${caller.name} is limited to project ${caller.project}`;
    throw new CliError(`cannot read the ACME settings: ${cause}`, {
      hint: "use a credential without a project",
    });
  }
  let settings = info.acme;
  if (flags.off || FLAGS.some((name) => flags[name] !== undefined)) {
    await requireKeptSettings(api, () => !flags.off && Object.keys(info.acme).length > 0);
    await api.ingress.setAcme(flags.off ? {} : await changeOf(flags));
    settings = (await api.ingress.info()).acme;
  }
  await output.show(settings, ({ directory, email = "none", ca, eab, dns }) => {
    if (directory === undefined) return "ACME is off. Turn it on with --directory.\n";
    return [
      `Directory: ${directory}\nE-mail:    ${email}\n`,
      `Trust:     ${ca === undefined ? "public roots" : "given CA"}\n`,
      eab ? `Binding:   key ID ${eab.keyId}, secret ${eab.secret}\n` : "",
      dns ? `DNS-01:    ${dnsText(dns)}\n` : "",
    ].join("");
  });
}

function dnsText(dns: AcmeDnsSettings): string {
  const { provider, domains, credentials, resolvers, propagationCheck } = dns;
  const parts = [
    `${provider} for ${domains?.join(", ") || "all names"}`,
    credentials && `secret ${credentials}`,
    resolvers?.length && `resolvers ${resolvers.join(", ")}`,
    propagationCheck === false && "no propagation check",
  ];
  return parts.filter(Boolean).join("; ");
}

/** Returns the settings that the options name. An empty value removes one. */
async function changeOf(flags: AcmeFlags): Promise<PutAcmeSettings> {
  const { directory, email, directoryCa } = flags;
  return {
    ...(directory !== undefined && { directory: DIRECTORIES.get(directory) ?? directory }),
    ...(email !== undefined && { email: email || null }),
    ...(directoryCa !== undefined && { ca: directoryCa ? await readCa(directoryCa) : null }),
    ...bindingChange(flags),
    ...dnsChange(flags),
  };
}

function readCa(file: string): Promise<string> {
  return readFile(file, "utf8").catch((error: unknown) => {
    throw new CliError(`cannot read --directory-ca: ${messageOf(error)}`);
  });
}

function bindingChange({ eabKeyId: keyId, eabSecret: secret }: AcmeFlags): PutAcmeSettings {
  if ((keyId ?? secret) === undefined) return {};
  if (keyId === "") return { eab: null };
  return { eab: { ...(keyId && { keyId }), ...(secret !== undefined && { secret }) } };
}

function dnsChange(flags: AcmeFlags): PutAcmeSettings {
  const { dns: provider, dnsCredentials, dnsDomains, dnsResolvers, dnsPropagationCheck } = flags;
  if (provider === undefined && DNS_FLAGS.every((name) => flags[name] === undefined)) return {};
  if (provider === "") return { dns: null };
  return {
    dns: {
      ...(provider && { provider }),
      ...(dnsCredentials !== undefined && { credentials: dnsCredentials || null }),
      ...(dnsDomains && { domains: dnsDomains }),
      ...(dnsResolvers && { resolvers: dnsResolvers }),
      ...(dnsPropagationCheck && { propagationCheck: dnsPropagationCheck === "on" }),
    },
  };
}
