import { type Command, Option } from "commander";
import { collect } from "../../options/repeatable-options.js";
import { withFormat } from "../../output/format-option.js";
import type { VerbAction } from "../../projects/verb-action.js";

const INDEX = ["--index <number>", "the replica (default: the first that runs)"] as const;
const MACHINE = ["-m, --machine <name>", "the machine, for a global service"] as const;
const QUIET = ["-q, --quiet", "show no progress"] as const;
const DEPENDENCIES = ["--include-deps", "include the services' dependencies"] as const;

const pullOption = (): Option =>
  new Option("--pull <policy>", "when to pull images").choices(["always", "missing", "never"]);
const tableOrJson = (): Option =>
  new Option("--format <format>", "Docker's output formats").choices(["table", "json"]);

/** Adds the verbs that work on a project's containers and images. Their code is loaded when they run. */
export function addContainerCommands(compose: Command, action: VerbAction): void {
  addOneOffs(compose, action);
  addStateChanges(compose, action);
  addImages(compose, action);
  addQueries(compose, action);
}

function addOneOffs(compose: Command, action: VerbAction): void {
  withProcessOptions(compose.command("exec <service> <command...>"))
    .description("run a command in a service's container")
    .option(...INDEX)
    .option(...MACHINE)
    .action(action(async () => (await import("./exec.js")).execInService));
  withProcessOptions(compose.command("run <service> [command...]"))
    .description("run a one-off container with a service's image, volumes, networks and secrets")
    .option("--rm", "remove the container and its anonymous volumes afterwards")
    .option("-d, --detach", "print the container's unit and leave it running")
    .option("--name <unit>", "name of its unit (default: PROJECT-SERVICE-run- and random digits)")
    .option("--entrypoint <command>", "replace the entrypoint")
    .option("-v, --volume <[source:]target[:ro]>", "mount a volume or path; repeatable", collect)
    .option("-p, --publish <[ip:][host:]port>", "publish a port; repeatable", collect)
    .option("-P, --service-ports", "publish the service's ports")
    .option("--use-aliases", "answer to the service's names on its networks")
    .option("-l, --label <name=value>", "add a label; repeatable", collect)
    .option("--cap-add <name>", "add a capability; repeatable", collect)
    .option("--cap-drop <name>", "drop a capability; repeatable", collect)
    .option("--no-deps", "do not start the service's dependencies")
    .option("--build", "build images even if the cluster has them")
    .addOption(pullOption())
    .option("--remove-orphans", "remove services that the Compose file no longer defines")
    .action(action(async () => (await import("./run.js")).runInService));
  compose
    .command("cp <source> <destination>")
    .description("copy between SERVICE:PATH, running or stopped, and a local path or - for a tar")
    .option("--index <number>", "the replica (default: from the first, or to all)")
    .option(...MACHINE)
    .option("-a, --archive", "keep the owners of files that are copied out; needs root")
    .option("-L, --follow-link", "if the source is a symbolic link, copy its target")
    .action(action(async () => (await import("../../projects/cp.js")).cp));
  compose
    .command("port-forward <service> <ports...>")
    .description("connect local ports to a service's, as LOCAL:CONTAINER, until Ctrl-C")
    .option("--index <number>", "the replica (default: the first that is healthy)")
    .option(...MACHINE)
    .action(action(async () => (await import("./port-forward.js")).portForward));
}

function withProcessOptions(command: Command): Command {
  return command
    .option("-e, --env <name[=value]>", "environment variable; repeatable", collect)
    .option("-u, --user <user[:group]>", "user in the container")
    .option("-w, --workdir <path>", "working directory in the container")
    .option("-T, --no-tty", "do not allocate a terminal")
    .addOption(new Option("--no-TTY").hideHelp().implies({ tty: false }))
    .addOption(new Option("-t, --tty").hideHelp())
    .addOption(new Option("-i, --interactive").hideHelp())
    .addOption(new Option("--no-interactive").hideHelp());
}

function addStateChanges(compose: Command, action: VerbAction): void {
  withFormat(compose.command("create [services...]"))
    .description("create or replace containers without starting them")
    .option("--dry-run", "print the plan and change nothing")
    .option("--build", "build images even if the cluster has them")
    .option("--no-build", "never build images")
    .addOption(pullOption())
    .option("--force-recreate", "replace containers even if they are unchanged")
    .option("--no-recreate", "keep containers that exist, even if they have changed")
    .option("--remove-orphans", "remove services that the Compose file no longer defines")
    .option("--scale <service=count>", "number of replicas; repeatable", collect)
    .action(
      action(async () => {
        const { up } = await import("./up/index.js");
        return (given, names, options: object) =>
          up(given, names, { ...options, deps: true, start: false });
      }),
    );
  withFormat(compose.command("scale <service=count...>"))
    .description("change the number of a deployed service's replicas; needs no Compose file")
    .option("--no-deps", "do not start the services' dependencies")
    .option("--dry-run", "check the change, and make none")
    .action(action(async () => (await import("./scale.js")).scale));
  compose
    .command("start [services...]")
    .description("start stopped containers and their dependencies")
    .action(action(async () => (await import("./start.js")).start));
  compose
    .command("stop [services...]")
    .description("stop containers, dependants first; their files are kept")
    .option("-t, --timeout <seconds>", "time before SIGKILL (default: stop_grace_period)")
    .action(action(async () => (await import("./stop.js")).stop));
  compose
    .command("kill [services...]")
    .description("kill containers, or send them another signal")
    .option("-s, --signal <signal>", "name or number of the signal", "SIGKILL")
    .action(action(async () => (await import("./kill.js")).kill));
  compose
    .command("rm [services...]")
    .description("remove stopped containers; named volumes are kept")
    .option("-f, --force", "do not ask for confirmation")
    .option("-s, --stop", "stop the containers first")
    .option("-v, --volumes", "also delete their anonymous volumes")
    .action(action(async () => (await import("./rm.js")).rm));
  compose
    .command("wait <services...>")
    .description("wait until the services' containers have stopped, and exit with their code")
    .option("--down-project", "then remove the project")
    .action(action(async () => (await import("./wait.js")).wait));
  // The Compose wrapper of a moved project calls it.
  compose
    .command("stay-attached [services...]", { hidden: true })
    .action(action(async () => (await import("./stay-attached.js")).stayAttached));
}

function addImages(compose: Command, action: VerbAction): void {
  compose
    .command("pull [services...]")
    .description("pull the services' images to the cluster; up then deploys them")
    .option("--ignore-buildable", "skip images that can be built")
    .option("--ignore-pull-failures", "exit with 0 even if an image cannot be pulled")
    .option(...DEPENDENCIES)
    .addOption(new Option("--policy <policy>", "when to pull").choices(["always", "missing"]))
    .option(...QUIET)
    .action(action(async () => (await import("./transfers.js")).pull));
  compose
    .command("build [services...]")
    .description("build the services' images; up then deploys them")
    .option("--build-arg <name[=value]>", "value of an ARG; repeatable", collect)
    .option("--no-cache", "run every instruction again")
    .option("--pull", "check registries for newer base images")
    .option("--push", "push the images afterwards")
    .option("--with-dependencies", "include the services' dependencies")
    .option(...QUIET)
    .action(action(async () => (await import("./transfers.js")).build));
  compose
    .command("push [services...]")
    .description("push the images of services that have both build and image")
    .option("--ignore-missing", "skip the images that the cluster does not have")
    .option("--ignore-push-failures", "exit with 0 even if an image cannot be pushed")
    .option(...DEPENDENCIES)
    .option(...QUIET)
    .action(action(async () => (await import("./transfers.js")).push));
}

function addQueries(compose: Command, action: VerbAction): void {
  withFormat(compose.command("ps [services...]"))
    .description("list the project's containers; -o wide adds their labels")
    .option("-a, --all", "include stopped and one-off containers")
    .option("--format <format>", "table, json, or a template such as '{{.Name}} {{.State}}'")
    .option("--status <state>", "only created, running, restarting or exited; repeatable", collect)
    .option("--filter <status=STATE>", "the same as --status")
    .option("--services", "print only service names")
    .option("-q, --quiet", "print only unit names")
    .action(action(async () => (await import("./ps.js")).ps));
  compose
    .command("ls")
    .description("list the cluster's running projects")
    .option("-a, --all", "include stopped projects")
    .option("--filter <name=TEXT>", "only projects whose name contains the text")
    .addOption(tableOrJson())
    .option("-q, --quiet", "print only names")
    .action(action(async () => (await import("./listings.js")).ls));
  compose
    .command("images [services...]")
    .description("list the images of the project's containers")
    .addOption(tableOrJson())
    .option("-q, --quiet", "print only digests")
    .action(action(async () => (await import("./listings.js")).images));
  compose
    .command("top [services...]")
    .description("list the processes of running containers")
    .action(action(async () => (await import("./listings.js")).top));
  compose
    .command("port <service> <port>")
    .description("print the address at which a container's port is published")
    .option(...INDEX)
    .option(...MACHINE)
    .option("--protocol <protocol>", "tcp or udp", "tcp")
    .action(action(async () => (await import("./listings.js")).port));
  compose
    .command("version")
    .description("print the version, and that of Docker Compose whose commands it follows")
    .addOption(new Option("-f, --format <format>", "output format").choices(["pretty", "json"]))
    .option("--short", "print only the version of Docker Compose")
    .action(action(async () => (await import("./listings.js")).version));
}
