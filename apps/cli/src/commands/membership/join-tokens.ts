import type { JoinRole, JoinTokenInfo } from "@flotilla/client";
import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { spanOption } from "../../options/span-option.js";
import { withFormat } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";

const COLUMNS: Columns<JoinTokenInfo> = {
  id: ({ id }) => id,
  role: ({ role }) => role,
  created: ({ createdAt }) => new Date(createdAt).toISOString().slice(0, 16),
  expires: ({ expiresAt }) => new Date(expiresAt).toISOString().slice(0, 16),
};

/** `flotilla machine token`: creates, lists and revokes join tokens. */
export function addJoinTokens(machine: Command, context: ContextOf): void {
  const token = machine
    .command("token")
    .description("print a join command; list and revoke join tokens");
  withFormat(token.command("create", { isDefault: true }))
    .description("print the command that adds a machine (the default)")
    .addOption(
      new Option(
        "--role <role>",
        "role of the machines that join; auto adds managers until there are three",
      )
        .choices(["worker", "manager", "auto"])
        .default("worker"),
    )
    .option("--expires <span>", "lifetime of the token, such as 30min or 7d", "24h")
    .action(async (options: { role: JoinRole; expires: string }, command: Command) => {
      const ttlMs = spanOption("--expires", options.expires);
      const { api, output } = context(command);
      const created = await api.membership.createJoinToken({ role: options.role, ttlMs });
      await output.show(created, () => `flotillad join ${created.token}\n`);
    });
  withFormat(token.command("ls").alias("list"))
    .description("list the valid join tokens")
    .option("--no-legend", "omit the heading")
    .action(async (_: unknown, command: Command) => {
      const { api, output } = context(command);
      const tokens = await api.membership.joinTokens();
      await output.show(tokens, () => rowsText(tokens, COLUMNS, Object.keys(COLUMNS), output));
    });
  withFormat(token.command("revoke <token...>"))
    .description("revoke join tokens, given whole or by ID")
    .action((tokens: string[], _: unknown, command: Command) => revoke(context(command), tokens));
}

async function revoke({ api, output }: Context, tokens: readonly string[]): Promise<void> {
  await using outcomes = output.outcomes<{ readonly id: string; readonly result: "revoked" }>();
  for (const id of new Set(tokens.map(idOf))) {
    await api.membership.revokeJoinToken(id);
    await outcomes.add({ id, result: "revoked" }, `Revoked join token ${id}\n`);
  }
}

/** A token's ID is its first four bytes. */
function idOf(token: string): string {
  const [, encoded] = /^flj1_(.+)$/.exec(token) ?? [];
  return encoded === undefined ? token : Buffer.from(encoded, "base64url").toString("hex", 0, 4);
}
