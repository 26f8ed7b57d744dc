import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { freePorts, RealProcess, waitFor } from "../../src/index.js";
import { createDatabase, ISOLATED, mustRun, PYTHON } from "./commands.js";
import type { Keystone } from "./keystone.js";

export const UNPACKED = join(REPOSITORY, ".cache/nova");

/**
 * Starts Debian's Nova API with SQLite, a quota of three servers and pages of two. It finds Glance
 * and Neutron in the catalog of `region`.
 */
export async function startNova(directory: string, keystone: Keystone, region: string) {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}/v2.1`;
  const admin = `auth_type = password
auth_url = ${keystone.url}
username = admin
password = ${keystone.adminPassword}
project_name = admin
user_domain_id = default
project_domain_id = default`;
  const database = (name: string) => createDatabase(join(directory, `${name}.db`));
  const config = join(directory, "nova.conf");
  writeFileSync(
    config,
    `[DEFAULT]
use_stderr = true
host = localhost
my_ip = 127.0.0.1
state_path = ${directory}
transport_url = fake:/
osapi_compute_listen = 127.0.0.1
osapi_compute_listen_port = ${port}
[api]
max_limit = 2
[quota]
instances = 3
[api_database]
connection = ${await database("api")}
[database]
connection = ${await database("cell1")}
[oslo_concurrency]
lock_path = ${directory}
[wsgi]
api_paste_config = ${UNPACKED}/usr/share/nova-common/api-paste.ini
[keystone_authtoken]
www_authenticate_uri = ${keystone.url}
token_cache_time = -1
${admin}
[glance]
region_name = ${region}
[neutron]
region_name = ${region}
${admin}
`,
  );
  const env = { ...ISOLATED, PYTHONPATH: `${UNPACKED}/usr/lib/python3/dist-packages` };
  const manage = (...args: string[]) =>
    mustRun(PYTHON, [`${UNPACKED}/usr/bin/nova-manage`, `--config-file=${config}`, ...args], env);
  await manage("api_db", "sync");
  await manage("cell_v2", "map_cell0", `--database_connection=${await database("cell0")}`);
  await manage("db", "sync");
  await manage("cell_v2", "create_cell", "--name=cell1");
  const server = new RealProcess({
    command: PYTHON,
    args: [join(import.meta.dirname, "run-nova.py"), `--config-file=${config}`],
    env,
    log: join(directory, "nova.log"),
  });
  await waitFor("Nova", async () => !server.running || (await fetch(url)).ok, {
    timeoutMs: 180_000,
  });
  if (!server.running) throw new Error(server.output());
  return { url, [Symbol.asyncDispose]: async () => void (await server.stop()) };
}
