import type { Role, TokenInfo } from "@flotilla/client";
import { type Command, Option } from "commander";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { spanOption } from "../options/span-option.js";
import { formatOption } from "../output/format-option.js";
import { type Columns, rowsText } from "../output/rows.js";

const FIELDS = "id,name,role,created,expires";

interface CreateOptions {
  readonly role: Role;
  readonly project?: string;
  readonly expires?: string;
}

/** Adds `flotilla token`, which manages API tokens. */
export function addTokens(program: Command, context: (command: Command) => Context): void {
  const token = program.command("token").description("manage API tokens");
  token
    .command("create <name>")
    .description("create a token and print it; it cannot be shown again")
    .addOption(
      new Option("--role <role>", "read: view only; deploy: also change units; admin: full access")
        .choices(["read", "deploy", "admin"])
        .default("read"),
    )
    .option("--project <name>", "limit the token to this project; for the roles read and deploy")
    .option("--expires <span>", "lifetime of the token, such as 30d (default: until it is revoked)")
    .addOption(formatOption())
    .action((name: string, options: CreateOptions, command: Command) =>
      create(context(command), name, options),
    );
  token
    .command("list")
    .alias("ls")
    .description("list the valid tokens, without their secrets")
    .option("--fields <names>", "comma-separated columns", FIELDS)
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action((options: { fields: string }, command: Command) => list(context(command), options));
  token
    .command("revoke <tokens...>")
    .description("revoke tokens immediately, by ID or unique name")
    .addOption(formatOption())
    .action((tokens: string[], _: unknown, command: Command) => revoke(context(command), tokens));
}

async function create(
  { api, output }: Context,
  name: string,
  { role, project, expires }: CreateOptions,
): Promise<void> {
  const ttl = expires === undefined ? {} : { ttlMs: spanOption("--expires", expires) };
  const made = await api.createToken({
    name,
    role,
    ...(project !== undefined && { project }),
    ...ttl,
  });
  await output.show(made, ({ token }) => `${token}\n`);
}

export async function revoke({ api, output }: Context, given: readonly string[]): Promise<void> {
  await using outcomes = output.outcomes<{ readonly id: string; readonly result: "revoked" }>();
  // Resolve all names before revoking any token.
  const known = await api.tokens();
  for (const id of new Set(given.map((idOrName) => idOf(idOrName, known)))) {
    await api.revokeToken(id);
    await outcomes.add({ id, result: "revoked" }, `Revoked ${id}\n`);
  }
}

/** An ID that is unknown here may be that of an expired token. */
function idOf(idOrName: string, known: readonly TokenInfo[]): string {
  const named = known.filter(({ name }) => name === idOrName);
  const [only, another] = named;
  if (only === undefined || known.some(({ id }) => id === idOrName)) return idOrName;
  if (another === undefined) return only.id;
  throw new CliError(`${named.length} tokens have the name ${idOrName}`, {
    hint: `give the ID: ${named.map(({ id }) => id).join(", ")}`,
  });
}

async function list(
  { api, output }: Context,
  { fields }: { readonly fields: string },
): Promise<void> {
  const time = (ms: number | undefined): string =>
    ms === undefined ? "" : new Date(ms).toISOString().slice(0, 16);
  const columns: Columns<TokenInfo> = {
    id: ({ id }) => id,
    name: ({ name }) => name,
    role: ({ role }) => role,
    project: ({ project = "" }) => project,
    created: ({ createdAt }) => time(createdAt),
    expires: ({ expiresAt }) => time(expiresAt),
  };
  const tokens = await api.tokens();
  const names = fields.split(",");
  if (fields === FIELDS && tokens.some(({ project }) => project)) names.push("project");
  await output.show(tokens, () => rowsText(tokens, columns, names, output));
}
