import { type Command, Option } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { build, buildSettings } from "../../images/build.js";
import { networkOption, withBuildOptions } from "../../images/build-options.js";
import { login, logout } from "../../images/login.js";
import { pruneImages, removeImages, transfer } from "../../images/manage.js";
import { RUN_REPLACEMENTS, refuseDockerOptions } from "../../options/docker-options.js";
import type { Environment } from "../../options/global-options.js";
import { collect } from "../../options/repeatable-options.js";
import { withFormat } from "../../output/format-option.js";
import { escapingErrors } from "../../output/printable-errors.js";
import { loadImages, saveImages } from "./archives.js";
import { autoUpdate } from "./auto-update.js";
import { commit, diff } from "./containers.js";
import { inspectImages, listImages, showHistory } from "./list.js";
import { run } from "./run.js";

/** Makes a command's action from a function of its context, then its arguments and options. */
type Act = <A extends unknown[]>(
  action: (context: Context, ...rest: A) => Promise<void>,
) => (...rest: unknown[]) => Promise<void>;

const QUIET = ["-q, --quiet", "show no progress"] as const;
const MACHINE = ["--machine <id>", "the machine, for a unit that runs on several"] as const;
const SKIP_VERIFY = [
  "--skip-verify",
  "accept an ACI and its dependencies without signatures",
] as const;

const formatOption = (): Option =>
  new Option("--format <format>", "archive format (default: aci for a .aci file)").choices([
    "oci",
    "aci",
  ]);

/** Commands for container images. */
export function addImages(program: Command, contextOf: ContextOf, environment: Environment): void {
  const act: Act =
    (action) =>
    (...rest) =>
      escapingErrors(action(contextOf(rest.at(-1) as Command), ...(rest as never)));
  const image = program.command("image").description("build, transfer and manage container images");
  addTransfers(image, act, environment);
  addManagement(image, act);
  addContainerVerbs(program, image, act, environment);
}

function addTransfers(image: Command, act: Act, environment: Environment): void {
  withBuildOptions(withFormat(image.command("build <context>"))).action(
    act((context, path: string, options: never) => build(context, environment, path, options)),
  );
  withFormat(image.command("build-settings"))
    .description("show or change the cluster's defaults for builds")
    .addOption(
      networkOption(
        "network of RUN instructions; bridge is like Docker's, and private reaches only DNS and the outside",
      ),
    )
    .action(act(buildSettings));
  withFormat(image.command("auto-update [schedule...]"))
    .description(
      "show or set when all projects get newer images: a time such as Sun 03:00, notify, or off (experimental)",
    )
    .action(act(autoUpdate));
  withFormat(image.command("pull <name>"))
    .description("copy an image from a registry, or aci://NAME[:VERSION], to the cluster")
    .option("--platform <os/arch>", "pull only this platform")
    .option(...SKIP_VERIFY)
    .option(...QUIET)
    .action(
      act((context, name: string, options: object) =>
        transfer(context, environment, "pull", name, options),
      ),
    );
  withFormat(image.command("push <name>"))
    .description("copy an image from the cluster to a registry")
    .option(...QUIET)
    .action(
      act((context, name: string, options: object) =>
        transfer(context, environment, "push", name, options),
      ),
    );
  withFormat(image.command("load [file]"))
    .description("import an OCI or Docker archive, or an App Container image (ACI)")
    .option("-i, --input <file>", "the archive (default: standard input)")
    .addOption(formatOption())
    .option("--signature <file>", "an ACI's OpenPGP signature (default: FILE.asc)")
    .option(...SKIP_VERIFY)
    .option(...QUIET)
    .action(act(loadImages));
  // As in Docker, -o names a file here and not a format.
  const file = new Option("-o, --output <file>", "the archive (default: standard output)");
  file.attributeName = () => "file";
  image
    .command("save <images...>")
    .description("export images as an archive that Docker and Podman can load, or one as an ACI")
    .addOption(file)
    .addOption(formatOption())
    .option(...QUIET)
    .action(act(saveImages));
  withFormat(image.command("login [registry]"))
    .description("store a registry login in the cluster, encrypted (default: docker.io)")
    .option("-u, --username <name>", "user name")
    .option("-p, --password <password>", "password or token")
    .option("--password-stdin", "read the password from standard input")
    .option("--registry-ca <file>", "PEM file with the registry's CA; alone, it stores no login")
    .action(act(login));
  withFormat(image.command("logout [registry]"))
    .description("remove a registry's login and CA from the cluster")
    .action(act(logout));
}

function addManagement(image: Command, act: Act): void {
  withFormat(image.command("ls [name]"))
    .alias("list")
    .description("list the cluster's images")
    .option("-q, --quiet", "print only digests")
    .option("-l, --full", "do not shorten digests and lists")
    .option("--fields <names>", "columns", "image,digest,platform,size,created,copies,units")
    .option("--no-legend", "omit the heading")
    .action(act(listImages));
  withFormat(image.command("inspect <images...>"))
    .description("print the configuration and layers of images")
    .action(act(inspectImages));
  withFormat(image.command("history <image>"))
    .description("list the build steps of an image")
    .option("-l, --full", "do not shorten commands")
    .option("--no-legend", "omit the heading")
    .action(act(showHistory));
  withFormat(image.command("tag <source> <target>"))
    .description("give an image another name")
    .action(
      act(async ({ api, output }, source: string, target: string) =>
        output.show(await api.images.tag({ source, target }), () => ""),
      ),
    );
  withFormat(image.command("rm <images...>"))
    .alias("remove")
    .description("remove tags, and images that have no other; images in use are refused")
    .action(act(removeImages));
  withFormat(image.command("prune"))
    .description("remove images that have no tag and that no unit or rollback needs")
    .option("-a, --all", "also remove unused images that have tags, and the build cache")
    .option("-f, --force", "accepted for Docker compatibility; prune never asks")
    .action(act((context, { all = false }: { all?: boolean }) => pruneImages(context, all)));
}

function addContainerVerbs(
  program: Command,
  image: Command,
  act: Act,
  environment: Environment,
): void {
  const runCommand = program
    .command("run <image> [command...]")
    .description("run a container once on the cluster, with its output and exit code")
    .option("--rm", "destroy its unit afterwards")
    .option("-i, --interactive", "forward standard input")
    .option("-t, --tty", "allocate a terminal; use -it for a shell")
    .option(
      "-v, --volume <[source:]target[:ro]>",
      "mount a volume or path; may be repeated",
      collect,
    )
    .option("--name <unit>", "name of its unit (default: run- and random digits)")
    .option("--network <name>", "a container network, host or none (default: the network default)")
    .option("-p, --publish <[ip:][host:]port>", "publish a port; may be repeated", collect)
    .option("-e, --env <name[=value]>", "environment variable; may be repeated", collect)
    .option("--entrypoint <program>", "replace the image's entrypoint")
    .option("-u, --user <user[:group]>", "user in the container")
    .option("-w, --workdir <path>", "working directory in the container")
    .option(...QUIET)
    .action(
      act((context, image: string, command: string[], options: object) =>
        run(context, environment, [image, ...command], options),
      ),
    );
  refuseDockerOptions(runCommand, RUN_REPLACEMENTS);
  for (const parent of [image, program]) {
    withFormat(parent.command("diff <unit>"))
      .description("list the paths that a container has added (A), changed (C) or deleted (D)")
      .option(...MACHINE)
      .action(act(diff));
    withFormat(parent.command("commit <unit> <name>"))
      .description("create an image from a container's changes")
      .option("-m, --message <text>", "comment in the image's history")
      .option("-a, --author <name>", "author of the image")
      .option(...MACHINE)
      .action(act(commit));
  }
}
