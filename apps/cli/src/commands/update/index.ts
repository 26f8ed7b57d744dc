import { open, readFile } from "node:fs/promises";
import type { UpdateSource, UpdateStatus } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { createOutput } from "../../create-context.js";
import { withSource } from "../../distribution/options.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { spanOption } from "../../options/span-option.js";
import { withFormat } from "../../output/format-option.js";
import { table } from "../../output/table.js";
import { bytes, longTime } from "../../output/times.js";
import { userText } from "../../user-text.js";
import type { ApplyOptions } from "./apply.js";
import { type PolicyOptions, policyOf, STORED_FORMAT, withPolicy } from "./policy-options.js";
import { followUpdate, statusText } from "./progress.js";
import type { SignOptions } from "./signing.js";

interface Blocking {
  readonly block: boolean;
}

/** Adds `flotilla update`. */
export function addUpdate(program: Command, context: ContextOf, environment: Environment): void {
  const update = program.command("update").description("update Flotilla on the cluster's machines");
  const add = (usage: string, description: string): Command =>
    withFormat(update.command(usage)).description(description);
  withPolicy(
    withSource(add("apply", "update the machines to the release of this flotilla command")),
  )
    .option(
      "--signing-key <file>",
      "private key that the cluster trusts (default: one that is created once)",
    )
    .option("--allow-downgrade", "accept a release that is older than a machine's", false)
    .option("--no-block", "return without waiting for the machines")
    .action(async (options: ApplyOptions, command: Command) =>
      (await import("./apply.js")).apply(context(command), options, environment),
    );
  addRollout(add, context);
  addReleases(add, context);
  addChannels(add, context);
}

type Add = (usage: string, description: string) => Command;

function addRollout(add: Add, context: ContextOf): void {
  const blocking = (command: Command): Command =>
    command.option("--no-block", "return without waiting for the machines");
  const report = (given: Context, status: UpdateStatus, block: boolean): Promise<void> =>
    block ? followUpdate(given, status) : given.output.show(status, statusText);

  blocking(withPolicy(add("start <version>", "update the machines to a published release")))
    .option("--allow-downgrade", "accept a release that is older than a machine's", false)
    .action(
      async (
        version: string,
        options: PolicyOptions & Blocking & { allowDowngrade: boolean },
        command: Command,
      ) => {
        const given = context(command);
        const request = { ...policyOf(options), version, allowDowngrade: options.allowDowngrade };
        await report(given, await given.api.updates.start(request), options.block);
      },
    );
  add("status", "show the latest update and each machine's release")
    .option("--wait", "print progress until the update stops running", false)
    .action(async ({ wait }: { wait: boolean }, command: Command) => {
      const given = context(command);
      await report(given, await given.api.updates.status(), wait);
    });
  add("pause", "let no further machine begin").action(async (_: unknown, command: Command) => {
    const given = context(command);
    await report(given, await given.api.updates.pause(), false);
  });
  blocking(add("resume", "continue a paused or failed update"))
    .option("--skip-failed", "leave out machines on which the release was rolled back", false)
    .action(async ({ block, skipFailed }: Blocking & { skipFailed: boolean }, command: Command) => {
      const given = context(command);
      await report(given, await given.api.updates.resume({ skipFailed }), block);
    });
  blocking(add("rollback", "undo the latest update"))
    .option(
      "--force",
      "continue if it is not known whether the release has all capabilities in use",
      false,
    )
    .action(async ({ block, force }: Blocking & { force: boolean }, command: Command) => {
      const given = context(command);
      await report(given, await given.api.updates.rollback({ force }), block);
    });
}

function addReleases(add: Add, context: ContextOf): void {
  add("keygen <name>", "create a signing key as NAME.key and NAME.pub").action(
    async (name: string, _: unknown, command: Command) =>
      (await import("./signing.js")).keygen(name, createOutput(command)),
  );
  add("sign <archive>", "make a signed release from the archive that includes Node")
    .requiredOption("--signing-key <file>", "private key from flotilla update keygen")
    .option("--release-version <version>", "semantic version (default: from the archive's name)")
    .option("--architecture <name>", "CPU architecture (default: from the archive's name)")
    .option(
      "--stored-format <number>",
      "newest format of stored data that the release reads",
      String(STORED_FORMAT),
    )
    .option("--out <file>", "release file to write (default: flotilla-VERSION-linux-ARCH.release)")
    .action(async (archive: string, options: SignOptions, command: Command) =>
      (await import("./signing.js")).sign(archive, options, createOutput(command)),
    );
  add("trust <file>", "accept releases that this public key verifies").action(
    async (file: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      const text = userText(await readFile(file).catch(unreadable(file)), file);
      // A private key must not leave this computer, even to be refused.
      if (text.includes("PRIVATE KEY")) {
        throw new CliError(`${file} is a private key`, { hint: "give the .pub file", exitCode: 2 });
      }
      const id = await api.updates.trust(text);
      await output.show({ id }, () => `The cluster trusts key ${id}.\n`);
    },
  );
  add("distrust <id>", "stop accepting releases of a key").action(
    async (id: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      await api.updates.distrust(id);
      await output.show({ id }, () => `The cluster no longer trusts key ${id}.\n`);
    },
  );
  add("publish <file>", "upload a signed release to the cluster").action(
    async (file: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      await using handle = await open(file).catch(unreadable(file));
      const release = await api.updates.publish(handle.createReadStream());
      const { version, architecture } = release;
      await output.show(
        release,
        () =>
          `Published ${version} for ${architecture}. To install it, run: flotilla update start ${version}\n`,
      );
    },
  );
  add("releases", "list the published releases and the trusted keys").action(
    async (_: unknown, command: Command) => {
      const { api, output } = context(command);
      const { releases, keys } = await api.updates.status();
      const rows = releases.map((one) => [
        one.version,
        one.architecture,
        bytes(one.size),
        one.key,
        longTime(one.publishedAt),
      ]);
      const listed = table([["VERSION", "ARCHITECTURE", "SIZE", "KEY", "PUBLISHED"], ...rows]);
      await output.show(
        { releases, keys },
        () => `${listed}\nTrusted keys: ${keys.join(", ") || "none"}\n`,
      );
    },
  );
}

function addChannels(add: Add, context: ContextOf): void {
  withPolicy(
    add(
      "follow <source>",
      "take a channel's releases from REGISTRY/NAME:TAG or an Omaha URL; a repetition changes only the options that it has",
    ),
  )
    .option("--app-id <id>", "application ID on the Omaha server")
    .option("--interval <time>", "time between two checks (default: 1h)")
    .action(
      async (
        server: string,
        options: PolicyOptions & { appId?: string; interval?: string },
        command: Command,
      ) => {
        const { api, output } = context(command);
        const { channel, appId, interval } = options;
        const source = sourceOf(server, appId);
        await api.updates.follow(channel, {
          source,
          ...(interval !== undefined && { intervalMs: spanOption("--interval", interval) }),
          policy: policyOf(options),
        });
        await output.show({ channel }, () => `Channel ${channel} follows ${server}.\n`);
      },
    );
  add("unfollow", "stop taking a channel's releases from a server")
    .option("--channel <name>", "name of the channel", "stable")
    .action(async ({ channel }: { channel: string }, command: Command) => {
      const { api, output } = context(command);
      await api.updates.unfollow(channel);
      await output.show({ channel }, () => `Channel ${channel} follows no server.\n`);
    });
}

function sourceOf(server: string, appId: string | undefined): UpdateSource {
  const isUrl = /^https?:\/\//.test(server);
  if (isUrl && appId !== undefined) return { type: "omaha", url: server, appId };
  if (!isUrl && appId === undefined) return { type: "oci", reference: server };
  const hint = "give an Omaha URL with --app-id, or REGISTRY/NAME:TAG without it";
  throw new CliError(`cannot follow ${server}`, { hint, exitCode: 2 });
}

function unreadable(file: string): (cause: unknown) => never {
  return (cause) => {
    throw new CliError(`cannot read ${file}: ${messageOf(cause)}`, { cause });
  };
}
