import { SERVICE_KEYS } from "./service-keys.js";
import type { Verb } from "./verb.js";

/**
 * Help texts, by flags. An option without one is hidden. One whose text ends in "repeatable" collects
 * its values, and `<a|b>` or `<local>` lists the only values.
 */
type Options = Readonly<Record<string, string>>;

/** `refused` has the replacement for each of Docker's options that the verb lacks. */
type Definition = [
  text: string,
  load: () => Promise<Verb<never>>,
  options?: Options,
  refused?: Options,
];

const QUIET = { "-q, --quiet": "show no progress" };
const TIMEOUT = { "-t, --timeout <seconds>": "time before SIGKILL" };
const FORMAT = { "-f, --format <template>": "json, or a Go template" };
const IGNORE_MISSING = { "-f, --force": "ignore missing ones" };
const ROWS = {
  "--format <template>": "table, json, or a Go template",
  "--no-trunc": "print whole IDs",
};
const LIST = {
  ...ROWS,
  "-f, --filter <key=value>": "filter; repeatable",
  "-q, --quiet": "print only IDs",
};
const ALL = { "-a, --all": "include stopped containers" };
const PRUNE = { "-a, --all": "also those that have tags", "-f, --force": "do not ask" };
const NOT_PRUNED = {
  "--volumes": "leave it out, and delete each volume with flotilla docker volume rm NAME",
};

const PROCESS = {
  "-d, --detach": "leave it running in the background",
  "-i, --interactive": "forward standard input",
  "-t, --tty": "allocate a terminal",
  "-e, --env <name[=value]>": "environment variable; repeatable",
  "--env-file <file>": "read variables from a file; repeatable",
  "--no-interactive": "",
  "--no-tty": "",
};

const RUN = {
  ...PROCESS,
  "--name <name>": "name of the container",
  "--rm": "remove the container and its anonymous volumes when it stops",
  "-v, --volume <[source:]target[:ro]>": "mount a volume or path; repeatable",
  "--mount <type=TYPE,src=SOURCE,dst=TARGET>": "the same in long form; repeatable",
  "--volumes-from <container[:ro]>": "mount another container's volumes; repeatable",
  "--network <name>": "a network, host or none; repeatable",
  "--network-alias <name>": "another name on its networks; repeatable",
  "--ip <address>": "fixed address in the subnet of its first network",
  "--link <container[:alias]>": "reach a container by another name; repeatable",
  "--entrypoint <program>": "replace the image's entrypoint",
  "--log-driver <json-file|local|journald|none>": "none discards the output; the others keep it",
  "--log-opt <name=value>": "max-size or max-file of the log; repeatable",
  "--ulimit <name=soft[:hard]>": "resource limit; repeatable",
  "--docker-api <read|control|host>": "access that a mount of Docker's socket gives",
  "--pull <always|missing|never>": "when to pull the image",
  ...QUIET,
  ...Object.fromEntries(
    Object.entries(SERVICE_KEYS).map(([flags, key]) => [
      flags,
      `Compose's ${key.replace("[]", "; repeatable")}`,
    ]),
  ),
};

const EXEC = {
  ...PROCESS,
  "-u, --user <user[:group]>": "user",
  "-w, --workdir <path>": "directory",
};

const CP = {
  "-a, --archive": "keep the owners of files that are copied out; needs root",
  "-L, --follow-link": "if the source is a symbolic link, copy its target",
  ...QUIET,
};

const LOGS = {
  "-f, --follow": "print new lines until the container stops",
  "-n, --tail <count>": "number of last lines (default: all)",
  "--since <time>": "a timestamp, or a time span before now such as 10m",
  "-t, --timestamps": "begin each line with its time",
};

const RM = {
  "-f, --force": "kill running containers first, and ignore missing ones",
  "-v, --volumes": "also delete their anonymous volumes",
};

const LOGIN = {
  "-u, --username <name>": "user name",
  "-p, --password <password>": "password or token",
  "--password-stdin": "read the password from standard input",
};

const BUILD = {
  "--rm": "",
  "--force-rm": "",
  "--load": "",
  "--progress <type>": "",
  "--cache-from <image>": "",
};
const TYPE = { "--type <container|image|volume|network>": "only this kind" };
const NETWORK = {
  "-d, --driver <bridge|overlay|macvlan|ipvlan>": "macvlan and ipvlan need --subnet and -o parent",
  "--subnet <cidr>": "give the containers addresses of this IPv4 subnet",
  "--gateway <address>": "gateway of the subnet (default: the first address of its range)",
  "--ip-range <cidr>": "part of the subnet for containers without a fixed address",
  "--aux-address <name=address>": "address that no container gets; repeatable",
  "-o, --opt <name=value>": "parent, macvlan_mode or ipvlan_mode; repeatable",
  "--network-driver <bridge|overlay|macvlan|ipvlan>": "",
  "--attachable": "",
};

/** Creates the function that loads a verb from its module. */
const from =
  <K extends string>(module: () => Promise<Record<NoInfer<K>, Verb<never>>>, name: K) =>
  async (): Promise<Verb<never>> =>
    (await module())[name];

const [exec, ps] = [() => import("./exec.js"), () => import("./ps.js")];
const [life, system] = [() => import("./lifecycle.js"), () => import("./system.js")];
const [volumes, networks] = [() => import("./volumes.js"), () => import("./networks.js")];
const images = () => import("./images.js");
const run = from(() => import("./run.js"), "run");
const logs = from(() => import("./logs.js"), "logs");
const socket = from(() => import("./socket.js"), "socket");
const link = from(() => import("./link.js"), "link");
const inspect = from(() => import("./inspect.js"), "inspect");

/** The verbs of `flotilla docker`, by usage. */
export const VERBS: Readonly<Record<string, Definition>> = {
  "link <directory>": ["write docker and docker-compose programs for scripts", link],
  "socket [project/service]": [
    "list the users of Docker's socket, grant rights to one, or choose which socket they get",
    socket,
    {
      "--use <auto|flotilla>": "`flotilla`: Flotilla's socket, even where Docker runs",
      "--grant <control|variables>":
        "let the service control containers, or read their secret variables; repeatable",
      "--revoke <control|variables>": "take a granted right away; repeatable",
    },
  ],
  "run <image> [command...]": ["create and start a container", run, RUN],
  "create <image> [command...]": ["create a container without starting it", run, RUN],
  "exec <container> <command...>": ["run a command in a container", from(exec, "exec"), EXEC],
  "cp <source> <destination>": ["copy from or to CONTAINER:PATH", from(exec, "cp"), CP],
  "start <containers...>": ["start stopped containers", from(life, "start")],
  "stop <containers...>": ["stop containers; their files are kept", from(life, "stop"), TIMEOUT],
  "restart <containers...>": ["stop and start containers", from(life, "restart"), TIMEOUT],
  "rm <containers...>": ["remove containers; named volumes are kept", from(life, "rm"), RM],
  ps: ["list the containers of all machines", from(ps, "ps"), { ...ALL, ...LIST }],
  "stats [containers...]": [
    "show CPU and memory use",
    from(ps, "stats"),
    { ...ALL, ...ROWS, "--no-stream": "print once" },
  ],
  "logs <container>": ["print a container's output", logs, LOGS],
  "inspect <names...>": ["print the details of any object", inspect, { ...FORMAT, ...TYPE }],
  version: ["print the versions", from(system, "version"), { ...FORMAT, "--line": "" }],
  info: ["print facts about the cluster", from(system, "info"), FORMAT],
  df: [
    "print the disk usage of images and volumes",
    from(() => import("./disk-usage.js"), "df"),
    FORMAT,
  ],
  "images [name]": ["list the cluster's images", from(images, "ls"), { ...LIST, "-a, --all": "" }],
  "pull <name>": [
    "copy an image from a registry",
    from(images, "pull"),
    { ...QUIET, "--platform <os/arch>": "pull only this platform" },
  ],
  "build <context>": ["build an image", from(images, "build"), BUILD],
  "tag <source> <target>": ["give an image another name", from(images, "tag")],
  "rmi <images...>": ["remove images that nothing needs", from(images, "rm"), IGNORE_MISSING],
  "login [registry]": ["store a registry login in the cluster", from(images, "login"), LOGIN],
  "container inspect <names...>": ["print the details of containers", inspect, FORMAT],
  "image inspect <names...>": ["print the details of images", inspect, FORMAT],
  "image prune": ["remove images that nothing needs", from(images, "prune"), PRUNE],
  "system prune": ["the same as image prune", from(images, "prune"), PRUNE, NOT_PRUNED],
  "volume create [name]": [
    "create a volume, unless it exists",
    from(volumes, "create"),
    { "--name <name>": "", "-d, --driver <local>": "" },
  ],
  "volume ls": ["list volumes", from(volumes, "ls"), LIST],
  "volume inspect <names...>": ["print the details of volumes", inspect, FORMAT],
  "volume rm <names...>": ["delete unused volumes", from(volumes, "rm"), IGNORE_MISSING],
  "network create <name>": ["create a network", from(networks, "create"), NETWORK],
  "network ls": ["list networks", from(networks, "ls"), LIST],
  "network inspect <names...>": ["print the details of networks", inspect, FORMAT],
  "network rm <names...>": ["remove unused networks", from(networks, "rm"), IGNORE_MISSING],
};

/** The verbs of Docker that Flotilla lacks, and their replacements. */
export const LACKING: Options = {
  buildx: "flotilla docker build",
  kill: "flotilla docker stop -t 0 CONTAINER, or flotilla compose kill -s SIGNAL SERVICE",
  pause: "flotilla docker stop CONTAINER",
  port: "flotilla docker ps shows the published ports",
  wait: "flotilla compose wait SERVICE, or flotilla docker logs -f CONTAINER",
  "container prune":
    "flotilla docker ps -a -f dangling=true lists the stopped containers of run, for flotilla docker rm; flotilla compose rm removes those of a project",
  "network connect": "name the network in the Compose file, or in flotilla docker run --network",
  "network prune": "leave it out; an unused network takes no resources",
  "volume prune": "flotilla docker volume ls -f dangling=true lists the unused volumes",
  ...Object.fromEntries(
    ["commit", "load", "logout", "push", "save"].map((verb) => [verb, `flotilla image ${verb}`]),
  ),
};
