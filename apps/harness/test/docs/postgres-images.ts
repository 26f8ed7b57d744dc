// Stand-ins for the official images of PostgreSQL, with their start script, paths and variables.
import { execFile } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import type { Client } from "@flotilla/client";
import { conformanceFolder, NO_CONFORMANCE_DATA } from "@flotilla/test-support/conformance";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import { loadImage } from "../images/assemble.js";

const run = promisify(execFile);

const ENTRYPOINT = join(conformanceFolder("entrypoints"), "postgres/docker-entrypoint.sh");
const TOOLS = ["/bin/busybox", "/bin/bash", "/usr/bin/setpriv", "/usr/bin/getent"];
const PROGRAMS = "postgres initdb pg_ctl pg_isready psql pg_dump pg_dumpall vacuumdb".split(" ");
const MODULES = ["plpgsql", "dict_snowball", "citext", "adminpack"];

const HOME = "/var/lib/postgresql";
const VERSIONS = {
  15: {
    server: "/usr/lib/postgresql/15/bin/postgres",
    volume: `${HOME}/data`,
    data: `${HOME}/data`,
  },
  18: { server: newestPath("postgres"), volume: HOME, data: `${HOME}/18/docker` },
};

const missing = [...TOOLS, VERSIONS[15].server, VERSIONS[18].server].filter(
  (path) => !existsSync(path),
);
if (missing.length > 0) console.warn(`skipped: needs ${missing.join(", ")}`);
if (!existsSync(ENTRYPOINT)) console.warn(`skipped: ${NO_CONFORMANCE_DATA}`);
export const hasPostgresImages: boolean = missing.length === 0 && existsSync(ENTRYPOINT);

/** Runs in the image's root. The arguments are the files to copy. */
const ASSEMBLE = String.raw`umask 022; chmod 755 .
cp -RL --parents "$@" .
for applet in $(bin/busybox --list); do [ -e bin/$applet ] || ln -s busybox bin/$applet; done
mkdir -p etc var docker-entrypoint-initdb.d
ln -s /run var/run
ln -s /bin/env usr/bin/env
install -d -m 1777 tmp
install -d -m 1777 -o 999 -g 999 run/postgresql .${HOME} ".$VOLUME"
printf '%s\n' root:x:0:0::/root:/bin/sh postgres:x:999:999::${HOME}:/bin/bash >etc/passwd
printf '%s\n' root:x:0: postgres:x:999: >etc/group
install -D -t usr/local/bin "$ENTRYPOINT"
printf '%s\n' '#!/bin/sh' 'shift; exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups "$@"' >bin/gosu
chmod 755 bin/gosu
echo "listen_addresses = '*'" >>"$(find . -name postgresql.conf.sample)"`;

/** Returns the paths of a version's programs, and of all that they need. */
async function filesOf(bin: string): Promise<string[]> {
  const { stdout } = await run(join(bin, "pg_config"), [
    "--pkglibdir",
    "--sharedir",
    "--configure",
  ]);
  const [lib, share, options] = stdout.split("\n");
  const modules = MODULES.map((name) => join(lib, `${name}.so`)).filter((path) => existsSync(path));
  const programs = [...TOOLS, ...PROGRAMS.map((name) => join(bin, name)), ...modules];
  const linked = (await run("ldd", programs.slice(1))).stdout;
  const libraries = [...linked.matchAll(/(\/\S+) \(0x/g)].map(([, path]) => resolve(path));
  const zones = /--with-system-tzdata=([^']+)/.exec(options)[1];
  const data = [share, join(zones, "UTC"), "/usr/lib/locale/C.utf8"];
  return [...new Set([...programs, ...libraries, ...data])];
}

/** Loads `postgres:MAJOR` into a cluster. Its tools are BusyBox and bash, as in the Alpine variant. */
export function loadPostgres(api: Client, major: keyof typeof VERSIONS): Promise<void> {
  const { server, volume, data } = VERSIONS[major];
  const bin = dirname(realpathSync(server));
  return loadImage(api, `docker.io/library/postgres:${major}`, async (root) => {
    const env = { ...process.env, ENTRYPOINT, VOLUME: volume };
    await run("sh", ["-ec", ASSEMBLE, "sh", ...(await filesOf(bin))], { cwd: root, env });
    return {
      Entrypoint: ["docker-entrypoint.sh"],
      Cmd: ["postgres"],
      Env: [
        `PATH=/usr/local/bin:/usr/bin:/bin:${bin}`,
        "LANG=C.UTF-8",
        `PG_MAJOR=${major}`,
        `PGDATA=${data}`,
      ],
      ExposedPorts: { "5432/tcp": {} },
      StopSignal: "SIGINT",
      Volumes: { [volume]: {} },
    };
  });
}
