import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { appendFile, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/** The parts of an OCI image configuration that the applications need. */
export interface ApplicationConfig {
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
  readonly Env: readonly string[];
  readonly WorkingDir: string;
  readonly StopSignal: string;
  readonly Volumes: Readonly<Record<string, object>>;
}

interface Application {
  /** Copied with the libraries that they need. */
  readonly programs: readonly string[];
  readonly files: readonly string[];
  /** Name and ID. */
  readonly user: readonly [string, number];
  /** Runs in the root directory. */
  readonly setUp: string;
  readonly entrypoint: string;
  readonly config: Omit<ApplicationConfig, "Entrypoint">;
}

const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
const VERSION = existsSync("/usr/lib/postgresql") ? readdirSync("/usr/lib/postgresql").at(-1) : "";
const POSTGRES = `/usr/lib/postgresql/${VERSION}`;

const dropTo = (user: string): string =>
  `exec /usr/bin/setpriv --reuid ${user} --regid ${user} --clear-groups "$0" "$@"`;

/** The entrypoints do what those of the official images do: fix owners, then drop privileges. */
const APPLICATIONS = {
  nginx: {
    programs: ["/usr/sbin/nginx"],
    files: ["/etc/nginx"],
    user: ["www-data", 33],
    setUp: `mkdir -p var/log/nginx var/lib/nginx var/www/html
      rm -f etc/nginx/modules-enabled/*
      echo 'Welcome to nginx!' >var/www/html/index.html
      ln -s /dev/stdout var/log/nginx/access.log
      ln -s /dev/stderr var/log/nginx/error.log`,
    entrypoint: 'exec "$@"',
    config: {
      Cmd: ["nginx", "-g", "daemon off;"],
      Env: [`PATH=${PATH}`],
      WorkingDir: "/",
      StopSignal: "SIGQUIT",
      Volumes: {},
    },
  },
  redis: {
    programs: ["/usr/bin/redis-server", "/usr/bin/redis-cli"],
    files: [],
    user: ["redis", 999],
    setUp: "mkdir data; chown 999:999 data",
    entrypoint: `if [ "$(id -u)" = 0 ]; then
        find . ! -user redis -exec chown redis {} +
        ${dropTo("redis")}
      fi
      umask 077
      exec "$@"`,
    config: {
      Cmd: ["redis-server"],
      Env: [`PATH=${PATH}`],
      WorkingDir: "/data",
      StopSignal: "SIGTERM",
      Volumes: { "/data": {} },
    },
  },
  postgres: {
    programs: [
      ...["postgres", "initdb", "psql", "pg_isready", "pg_amcheck"].map(
        (name) => `${POSTGRES}/bin/${name}`,
      ),
      ...["plpgsql", "dict_snowball", "amcheck"].map((name) => `${POSTGRES}/lib/${name}.so`),
    ],
    files: [`/usr/share/postgresql/${VERSION}`, "/usr/share/zoneinfo/UTC"],
    user: ["postgres", 999],
    setUp: `mkdir -p run/postgresql var/lib/postgresql/data
      chown -R 999:999 run/postgresql var/lib/postgresql`,
    entrypoint: `if [ "$(id -u)" = 0 ]; then
        find "$PGDATA" /var/run/postgresql ! -user postgres -exec chown postgres {} +
        chmod 700 "$PGDATA"
        chmod 3775 /var/run/postgresql
        ${dropTo("postgres")}
      fi
      [ -s "$PGDATA/PG_VERSION" ] || initdb --no-sync --auth=trust
      exec "$@"`,
    config: {
      Cmd: ["postgres"],
      Env: [`PATH=${PATH}:${POSTGRES}/bin`, "PGDATA=/var/lib/postgresql/data"],
      WorkingDir: "/",
      StopSignal: "SIGINT",
      Volumes: { "/var/lib/postgresql/data": {} },
    },
  },
} satisfies Record<string, Application>;

/** An application that {@link assembleDebianRoot} knows. */
export type DebianApplication = keyof typeof APPLICATIONS;

const TOOLS = ["/bin/busybox", "/usr/bin/setpriv"];

/** Whether its Debian package (nginx, redis-server or postgresql) and busybox-static are installed. */
export function hasDebianApplication(name: DebianApplication): boolean {
  return [...TOOLS, ...APPLICATIONS[name].programs].every((path) => existsSync(path));
}

/**
 * Assembles a root file system for an application from the installed Debian packages, without a
 * network, and returns its image configuration. The servers use their default ports. Needs root.
 */
export async function assembleDebianRoot(
  name: DebianApplication,
  root: string,
): Promise<ApplicationConfig> {
  const { programs, files, user, setUp, entrypoint, config }: Application = APPLICATIONS[name];
  const { stdout } = await run("ldd", ["/usr/bin/setpriv", ...programs]);
  const libraries = [...stdout.matchAll(/(\/\S+) \(0x/g)].map(([, path]) => path ?? "");
  const copied = [...new Set([...TOOLS, ...programs, ...files, ...libraries])];
  await mkdir(root, { recursive: true });
  const script = `umask 022; chmod 755 .
    cp -RL --parents "$@" .
    for applet in $(bin/busybox --list); do [ -e bin/$applet ] || ln -s busybox bin/$applet; done
    mkdir -p etc run tmp var; chmod 1777 tmp; ln -s /run var/run
    echo root:x:0:0::/root:/bin/sh >etc/passwd; echo root:x:0: >etc/group
    touch entrypoint.sh; chmod 755 entrypoint.sh
    ${setUp}`;
  await run("sh", ["-ec", script, "sh", ...copied], { cwd: root });
  const [account, id] = user;
  await appendFile(join(root, "etc/passwd"), `${account}:x:${id}:${id}::/:/bin/sh\n`);
  await appendFile(join(root, "etc/group"), `${account}:x:${id}:\n`);
  await writeFile(join(root, "entrypoint.sh"), `#!/bin/sh\nset -e\n${entrypoint}\n`);
  return { Entrypoint: ["/entrypoint.sh"], ...config };
}
