import { type Command, Option } from "commander";
import { CliError } from "../../errors.js";
import { refuseDockerOptions } from "../../options/docker-options.js";

/** The verbs of Docker Compose that Flotilla lacks, and their replacements. */
const VERBS: Readonly<Record<string, string>> = {
  attach: "flotilla compose logs -f SERVICE, or flotilla compose exec SERVICE sh",
  bridge: "flotilla compose convert prints the project as units",
  commit: "flotilla image commit UNIT IMAGE; flotilla compose ps -q SERVICE prints the unit",
  events: "flotilla events",
  export: "flotilla compose cp SERVICE:/ - writes the container's files as a tar archive",
  pause: "flotilla compose stop, or flotilla compose kill -s STOP for the main process",
  publish: "flotilla compose push publishes the images; distribute the Compose file yourself",
  stats: "flotilla top",
  unpause: "flotilla compose start, or flotilla compose kill -s CONT",
  volumes: "flotilla volume ls",
  watch: "run flotilla compose up --build after a change",
};

const FOREGROUND = "up always detaches; then use flotilla compose logs -f, or wait SERVICE";
const NO_ATTESTATIONS = "sign the image with flotilla image sign";
const DIGESTS = "up pins each image; flotilla compose images shows the digests";
const RESOLVED = "config always prints the project as up would use it";
const WAITS = "flotilla compose up starts stopped containers too, and waits until they are healthy";

/**
 * The unsupported options and their replacements, by verb. An option that a verb defines itself
 * takes precedence.
 */
const OPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  compose: { "--all-resources": "only the volumes, networks and secrets that services use count" },
  config: {
    "--hash <services>": "flotilla compose up --dry-run shows which services have changed",
    "--lock-image-digests": DIGESTS,
    "--resolve-image-digests": DIGESTS,
    "--models": "run a model server as a service",
    "--no-consistency": RESOLVED,
    "--no-env-resolution": RESOLVED,
    "--no-interpolate": RESOLVED,
    "--no-normalize": RESOLVED,
    "--no-path-resolution": RESOLVED,
    "--variables": "--environment prints the variables that are set",
  },
  ps: { "--no-orphans": "name the services to list" },
  start: { "--wait": WAITS, "--wait-timeout <seconds>": WAITS },
  up: {
    "--attach <service>": FOREGROUND,
    "--attach-dependencies": FOREGROUND,
    "--no-attach <service>": FOREGROUND,
    "--always-recreate-deps": "name the dependencies too, and add --force-recreate",
    "-V, --renew-anon-volumes": "run flotilla compose rm -sfv SERVICE first",
    "-w, --watch": VERBS["watch"] ?? "",
  },
  build: {
    "--builder <name>": "Flotilla builds with its own builder",
    "--check": "flotilla compose config checks the Compose file",
    "--print": "flotilla compose config prints the build settings",
    "--provenance <value>": NO_ATTESTATIONS,
    "--sbom <value>": NO_ATTESTATIONS,
    "--ssh <agent>": "pass the key in build.secrets, for RUN --mount=type=secret",
    "-m, --memory <bytes>": "leave it out; BuildKit ignores it too",
  },
  run: { "--env-from-file <file>": "use -e NAME=VALUE, or env_file in the Compose file" },
  exec: {
    "-d, --detach": "use flotilla compose run -d, or sh -c 'COMMAND >/dev/null 2>&1 &'",
    "--privileged": "use -u root, or cap_add in the Compose file",
  },
  cp: { "--all": "mount the path in a one-off container: flotilla compose run -v PATH:TARGET" },
  logs: {
    "--index <number>": "flotilla journal UNIT; flotilla compose ps -q SERVICE prints the units",
    "--until <time>": "use --since and --timestamps",
  },
};

const NO_DRY_RUN = {
  "--dry-run": "only flotilla compose up, create, scale, update, down and rollback have it",
};

/** Options that only change how Docker draws its output, that answer questions never asked, or that ask for the default. */
const WITHOUT_EFFECT: Readonly<Record<string, readonly string[]>> = {
  compose: [
    "--ansi <when>",
    "--no-ansi",
    "--progress <type>",
    "--parallel <count>",
    "--compatibility",
    "--verbose",
  ],
  up: [
    "--quiet-pull",
    "--quiet-build",
    "--no-color",
    "--no-log-prefix",
    "--timestamps",
    "--menu",
    "-y, --yes",
  ],
  rm: ["-a, --all"],
  create: ["--quiet-pull", "-y, --yes"],
  // `run` never recreates a dependency.
  run: ["--no-recreate", "--quiet-pull", "--quiet-build", "-q, --quiet"],
  build: ["--force-rm", "--no-rm", "--compress"],
  pull: ["--no-parallel"],
  kill: ["--remove-orphans"],
  ps: ["--no-trunc", "--orphans"],
  logs: ["--no-color"],
};

/** Makes `compose` explain the verbs and options of Docker Compose that it lacks. Call it last. */
export function addUnsupported(compose: Command): void {
  for (const command of [compose, ...compose.commands]) {
    for (const flags of WITHOUT_EFFECT[command.name()] ?? []) {
      const option = new Option(flags).hideHelp();
      if (!command.options.some(({ long }) => long === option.long)) command.addOption(option);
    }
    const refused = { ...OPTIONS[command.name()], ...(command !== compose && NO_DRY_RUN) };
    refuseDockerOptions(command, refused);
  }
  for (const [verb, hint] of Object.entries(VERBS)) {
    compose
      .command(`${verb} [arguments...]`, { hidden: true })
      .allowUnknownOption()
      .action(() => {
        throw new CliError(`compose ${verb} is not supported`, { hint, exitCode: 2 });
      });
  }
}
