import { generateKeyPairSync } from "node:crypto";
import { text as readAll } from "node:stream/consumers";
import type { ClientCertificateInfo, Role } from "@flotilla/client";
import { decodeBundle, encodeBundle, readContexts } from "@flotilla/client/internal/context";
import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { spanOption } from "../../options/span-option.js";
import { withFormat } from "../../output/format-option.js";
import type { Output } from "../../output/output.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { deleteStoredFiles, storeBundle } from "../../saved-contexts/context-bundle.js";
import { writeContexts } from "../../saved-contexts/contexts-file.js";
import { isRenewable, renewFiles } from "../../saved-contexts/renewal.js";

const ID_LENGTH_SHORT = 12;

const COLUMNS: Columns<ClientCertificateInfo> = {
  id: ({ id }, full) => (full ? id : id.slice(0, ID_LENGTH_SHORT)),
  name: ({ name }) => name,
  role: ({ role }) => role,
  expires: ({ expiresAt }) => new Date(expiresAt).toISOString().slice(0, 16),
  project: ({ project = "" }) => project,
};

interface CreateOptions {
  readonly role: Role;
  readonly project?: string;
  readonly expires: string;
}

/** `flotilla context create`, `import`, `renew`, `issued` and `revoke`: contexts with a client certificate. */
export function addCertificates(
  parent: Command,
  contextOf: ContextOf,
  outputOf: (command: Command) => Output,
  environment: Environment,
): void {
  withFormat(parent.command("create <name>"))
    .description(
      "issue a certificate, and print the command that imports it on a laptop or in a CI job",
    )
    .addOption(
      new Option("--role <role>", "what its user may do")
        .choices(["read", "deploy", "admin"])
        .default("read"),
    )
    .option("--project <name>", "limit it to this project; for the roles read and deploy")
    .option("--expires <span>", "lifetime of the certificate", "365d")
    .action((name: string, options: CreateOptions, command: Command) =>
      create(contextOf(command), name, options),
    );
  withFormat(parent.command("import [bundle]"))
    .description(
      "save and use a context from flotilla context create; reads standard input by default",
    )
    .option("--name <name>", "save it under this name")
    .action(async (given: string | undefined, options: { name?: string }, command: Command) => {
      const text = given === undefined || given === "-" ? await readAll(process.stdin) : given;
      const result = importBundle(environment, text, options.name);
      await outputOf(command).show(result, ({ name }) => `Context ${name} is set and in use\n`);
    });
  withFormat(parent.command("renew"))
    .description("update this context's CA and certificate while the cluster rotates its CA")
    .action(async (_: unknown, command: Command) => {
      const { api, files, output } = contextOf(command);
      if (!isRenewable(files)) {
        throw new CliError("this context has no CA file of its own to renew", {
          hint: "a machine's own context needs nothing; choose another with --context",
        });
      }
      await renewFiles(api, files);
      await output.show({ result: "renewed" }, () => "This context has the cluster's current CA\n");
    });
  withFormat(parent.command("issued"))
    .description("list the valid certificates that the cluster has issued for contexts")
    .option("--no-legend", "omit the heading")
    .action(async (_: unknown, command: Command) => {
      const { api, output } = contextOf(command);
      const all = await api.membership.certificates();
      const isLimited = all.some(({ project }) => project);
      const fields = Object.keys(COLUMNS).filter((name) => name !== "project" || isLimited);
      await output.show(all, () => rowsText(all, COLUMNS, fields, output));
    });
  withFormat(parent.command("revoke <certificate...>"))
    .description("revoke certificates by ID, or all that have a name")
    .action((names: string[], _: unknown, command: Command) => revoke(contextOf(command), names));
}

async function create(
  { api, output }: Context,
  name: string,
  { role, project, expires }: CreateOptions,
): Promise<void> {
  const ttlMs = spanOption("--expires", expires);
  const limit = project === undefined ? {} : { project };
  const { publicKey, privateKey: key } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const issued = await api.membership.issueCertificate({ name, role, ...limit, ttlMs, publicKey });
  const { certificate, ca, endpoints, ...info } = issued;
  const bundle = encodeBundle({ name, endpoints, ca, certificate, key });
  await output.show({ ...info, bundle }, () => `flotilla context import ${bundle}\n`);
}

function importBundle(
  environment: Environment,
  text: string,
  given: string | undefined,
): {
  readonly name: string;
  readonly inUse: true;
  readonly endpoint: string;
  readonly as: "certificate";
} {
  const bundle = decodeBundle(text);
  const name = given ?? bundle.name;
  const { contexts } = readContexts(environment);
  const old = Object.hasOwn(contexts, name) ? contexts[name] : undefined;
  const isSameCluster = old?.endpoint?.split(",").some((url) => bundle.endpoints.includes(url));
  if (old !== undefined && given === undefined && !isSameCluster) {
    throw new CliError(`the context ${name} exists and has other endpoints`, {
      hint: `give --name with another name, or --name ${name} to replace it`,
    });
  }
  // A bundle has new credentials, but does not know how this computer reaches the cluster.
  const { tunnel, sshUsername } = isSameCluster && old ? old : {};
  const route = { ...(tunnel && { tunnel }), ...(sshUsername && { sshUsername }) };
  const changed = { ...contexts, [name]: { ...route, ...storeBundle(environment, bundle) } };
  writeContexts(environment, { current: name, contexts: changed });
  if (old !== undefined) deleteStoredFiles(environment, old, changed);
  return { name, inUse: true, endpoint: bundle.endpoints.join(), as: "certificate" };
}

async function revoke({ api, output }: Context, given: readonly string[]): Promise<void> {
  const all = await api.membership.certificates();
  const chosen = given.flatMap((text) => {
    const found = all.filter(
      ({ id, name }) => name === text || (text.length >= ID_LENGTH_SHORT && id.startsWith(text)),
    );
    if (found.length > 0) return found;
    throw new CliError(`there is no valid certificate "${text}"`, {
      hint: "flotilla context issued lists them",
    });
  });
  await using outcomes = output.outcomes<{
    readonly id: string;
    readonly name: string;
    readonly result: "revoked";
  }>();
  for (const { id, name } of new Set(chosen)) {
    await api.membership.revokeCertificate(id);
    const text = `Revoked certificate ${id.slice(0, ID_LENGTH_SHORT)} of ${name}\n`;
    await outcomes.add({ id, name, result: "revoked" }, text);
  }
}
