import { run } from "../run.js";

type Variables = Record<string, string | undefined>;

/** Debian's, which has the packages. */
export const PYTHON = "/usr/bin/python3";

/** Unsets the variables that could lead a command to the developer's own cloud, or to a proxy. */
export const ISOLATED: Variables = {
  ...Object.fromEntries(
    Object.keys(process.env)
      .filter((name) => /^OS_|_proxy$/i.test(name))
      .map((name) => [name, undefined]),
  ),
};

/** Runs a command that must succeed, and returns its output. */
export async function mustRun(command: string, args: string[], env: Variables = {}) {
  const result = await run(command, args, { env: { ...ISOLATED, ...env }, timeoutMs: 600_000 });
  if (result.code !== 0) throw new Error(`${command} ${args.join(" ")}: ${result.stderr}`);
  return result.stdout;
}

/** Runs Debian's `openstack` client, and parses its JSON output. */
export async function openstack(env: Variables, ...args: string[]) {
  return JSON.parse(await mustRun("openstack", [...args, "--format=json"], env));
}

/** Creates an SQLite database and returns its URL. Without WAL, a service's sessions lock each other out. */
export async function createDatabase(path: string): Promise<string> {
  const script =
    "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('PRAGMA journal_mode=WAL')";
  await mustRun(PYTHON, ["-c", script, path]);
  return `sqlite:///${path}`;
}
