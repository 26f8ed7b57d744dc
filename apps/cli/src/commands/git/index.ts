import { type Command, Option } from "commander";
import type { ContextOf } from "../../command-context.js";
import { collect } from "../../options/repeatable-options.js";
import { withFormat } from "../../output/format-option.js";
import type { EnvOptions, FollowOptions, WaitOptions } from "./actions.js";

const actions = (): Promise<typeof import("./actions.js")> => import("./actions.js");

const ENV_FILE = "store the variables of an env file in the cluster; - reads standard input";

/** Adds `flotilla git`. Its code is loaded when it runs. */
export function addGit(program: Command, context: ContextOf): void {
  const git = program
    .command("git")
    .description("deploy a project from a branch of a Git repository, at each push");
  const verb = (usage: string, description: string): Command =>
    withFormat(git.command(usage)).description(description);
  const deploying = (usage: string, description: string): Command =>
    verb(usage, description).option("--no-block", "do not wait for the result");

  deploying("follow <project> [url]", "make a project follow a branch, or change its settings")
    .option("--branch <name>", "branch to follow (default: the repository's default branch)")
    .option("--directory <path>", "directory of the Compose file or the units (default: the root)")
    .option("--interval <time>", "time between two polls, such as 5min (default: 1min)")
    .option("--env-file <file>", ENV_FILE)
    .option(
      "--token-file <file>",
      "for HTTPS: file with TOKEN or USER:TOKEN; - reads standard input",
    )
    .option("--git-ca-file <file>", "for HTTPS: CA certificate (PEM) that verifies the Git server")
    .option("--host-key <fingerprint>", "for SSH: the server's key (default: the first one seen)")
    .addOption(
      new Option(
        "--access <scope>",
        "with cluster, commits are not confined, and whoever can push controls the machines (default: project)",
      ).choices(["project", "cluster"]),
    )
    .action(async (name: string, url: string | undefined, options: FollowOptions, command) =>
      (await actions()).follow(context(command), name, url, options),
    );

  verb("ls", "list the projects that follow a branch")
    .alias("list")
    .option("--no-legend", "omit the heading")
    .action(async (_: unknown, command: Command) => (await actions()).list(context(command)));

  for (const [name, description] of [
    ["status", "show a project's settings, its deployed and newest commit, and why it waits"],
    ["pause", "deploy no further commits until the project is resumed"],
    [
      "unfollow",
      "stop following, and delete the key, token and variables; the project keeps running",
    ],
  ] as const) {
    verb(`${name} <project>`, description).action(async (project: string, _, command: Command) =>
      (await actions())[name](context(command), project),
    );
  }

  for (const [name, description] of [
    ["check", "poll now, and try a commit that has failed once more"],
    ["resume", "continue following, and deploy the newest commit over any manual change"],
  ] as const) {
    deploying(`${name} <project>`, description).action(
      async (project: string, options: WaitOptions, command: Command) =>
        (await actions())[name](context(command), project, options),
    );
  }

  deploying(
    "accept <project> <commit>",
    "deploy the commit that waits, with the consequences that --accept names",
  ).action(async (name: string, commit: string, options: WaitOptions, command: Command) =>
    (await actions()).accept(context(command), name, commit, options),
  );

  deploying("env <project>", "list the names of the variables that are not in Git, or change them")
    .option("--env-file <file>", ENV_FILE)
    .option("--unset <name>", "remove a variable; repeatable", collect)
    .action(async (name: string, options: EnvOptions, command: Command) =>
      (await actions()).env(context(command), name, options),
    );
}
