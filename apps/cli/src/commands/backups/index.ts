import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { formatOption } from "../../output/format-option.js";
import type { Environment } from "./repository.js";

const collect = (value: string, earlier: string[] = []): string[] => [...earlier, value];

/** Adds `flotilla backup`. */
export function addBackups(program: Command, context: ContextOf, environment: Environment): void {
  const backup = program
    .command("backup")
    .description("back up the whole cluster to a restic repository, and restore data");
  type Actions = typeof import("./actions.js");
  function add(
    usage: string,
    description: string,
    run: (actions: Actions, context: Context, command: Command) => Promise<void>,
  ): Command {
    const command = backup.command(usage).description(description);
    return command.action(async () => run(await import("./actions.js"), context(command), command));
  }
  const withProgress = (command: Command): Command =>
    command.option("-q, --quiet", "show no progress").addOption(formatOption());

  withProgress(
    add(
      "configure [repository]",
      "turn scheduled backups on, or change the settings that are given",
      (actions, own, command) =>
        actions.configure(own, command.args[0], command.opts(), environment),
    )
      .option("--password-file <file>", "the repository's password; a restore needs it")
      .option(
        "-e, --env <name[=value]>",
        "a variable for restic, which NAME= removes; with a repository, those of its backend, such as AWS_ACCESS_KEY_ID, are taken from the environment",
        collect,
      )
      .option("--ssh-key <file>", "for sftp: a private key without a passphrase; empty removes it")
      .option("--known-hosts <file>", "for sftp: the server's host key; empty removes it")
      .option("--cacert <file>", "the CA of the repository's HTTPS server; empty removes it")
      .option("--exclude <path>", "leave out an absolute path, a volume or VOLUME/PATH", collect)
      .option("--include <path>", "take an earlier --exclude back", collect)
      .option("--schedule <calendar>", "when to back up, as for OnCalendar= (at first: daily)")
      .option(
        "--verify-schedule <calendar>",
        "when to read all data back, or never (at first: monthly)",
      )
      .option(
        "--keep <rules>",
        "backups to keep: last, hourly, daily, weekly, monthly, yearly (at first: last=5,daily=7,weekly=4,monthly=6)",
      ),
  );
  withProgress(
    add("run", "back up everything now", (actions, own, command) =>
      actions.run(own, command.opts()),
    ).option(
      "--moved <path>",
      "stop expecting this volume, or the paths at and below this one, on their earlier disks",
    ),
  );
  add("ls", "list the backups in the repository", (actions, own, command) =>
    actions.list(own, command.opts()),
  )
    .alias("list")
    .option("--fields <names>", "comma-separated columns", "id,time,state,volumes-and-paths")
    .option("--no-legend", "omit the heading")
    .addOption(formatOption());
  add(
    "status",
    "show the settings, and the method and last backup of each volume",
    (actions, own) => actions.status(own),
  ).addOption(formatOption());
  withProgress(
    add("verify", "read all data in the repository back and check it", (actions, own, command) =>
      actions.verify(own, command.opts()),
    ),
  );
  withProgress(
    add(
      "restore [volume]",
      "restore a volume, a path or a project; the present data is kept",
      (actions, own, command) => actions.restore(own, command.args[0], command.opts()),
    )
      .option("-p, --project <name>", "restore all data of this Compose project")
      .option("--backup <id>", "the backup to restore; default: the newest")
      .option("--as <name>", "restore as a new volume, or into another project such as staging")
      .option("--machine <machine>", "the machine for new volumes, or in place of one that is down")
      .option(
        "--skip-damaged",
        "restore the readable files of a damaged backup, and name the others",
      ),
  );
  add(
    "files [path]",
    "list the files of a backup: all, or those at a volume, VOLUME/PATH or an absolute path",
    (actions, own, command) => actions.files(own, command.args[0], command.opts()),
  )
    .option("--backup <id>", "the backup to read; default: the newest")
    .addOption(formatOption());
  add(
    "cat <path>",
    "print one file of a backup, as backup files names it",
    (actions, own, command) => actions.cat(own, command.args[0]!, command.opts()),
  ).option("--backup <id>", "the backup to read; default: the newest");
  add(
    "dump <volume>",
    "print the saved output of a volume's dump command",
    (actions, own, command) => actions.dump(own, command.args[0]!, command.opts()),
  ).option("--backup <id>", "the backup to read; default: the newest");
  add(
    "resume",
    "end a trial restore, and let a restored cluster's backups expire",
    (actions, own) => actions.resume(own),
  ).addOption(formatOption());
  add(
    "disable",
    "turn backups off and cancel a running one; the repository is kept",
    (actions, own) => actions.disable(own),
  ).addOption(formatOption());
}
