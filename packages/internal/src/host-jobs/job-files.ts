// Reads the server's cron jobs and systemd services, and the scripts and settings that they name.
// It runs nothing, so it misses a path that a script computes.
import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";

const DEPTH_MAX = 4;
const FILES_MAX = 1_000;
const FILE_BYTES_MAX = 2 ** 18;
const LOOKUPS_MAX = 20_000;
const LINE_LENGTH_MAX = 4_096;

const CRON_FOLDERS = ["d", "hourly", "daily", "weekly", "monthly"].map((one) => `/etc/cron.${one}`);
const CRONTAB_FOLDERS = ["/var/spool/cron", "/var/spool/cron/crontabs"];
const COMMAND_FOLDERS = ["/usr/local/bin", "/usr/local/sbin"];
/** The files of packages, of the kernel and of Docker and Flotilla themselves, and logs. */
const SKIPPED =
  /^\/(?:usr\/(?!local\/)|s?bin\/|lib|dev\/|proc\/|sys\/|var\/log\/)|\/(?:(?:original-)?docker(?:-compose|\.service(?:\.d\/.*)?)?|flotillad?(?:-[\w-]+)?(?:\.service)?)$|\.log$/;

/** A line without its comment, and with the values of the variables that its file has set. */
export interface Line {
  readonly number: number;
  readonly text: string;
}

/** A job's own file, or one that it uses. */
export interface JobFile {
  readonly path: string;
  /** The path of the job's own file. */
  readonly job: string;
  /** The users other than root as whom the job runs commands. */
  readonly users: readonly string[];
  readonly lines: readonly Line[];
}

interface Reference {
  readonly path: string;
  readonly job: string;
  /** The home directory of the job's user. */
  readonly home: string;
  readonly users: readonly string[];
  readonly depth: number;
}

/** Returns the files of all jobs, each once. Paths are relative to the file system at `root`. */
export async function readJobFiles(root: string): Promise<JobFile[]> {
  const queue = await findJobs(root);
  const queued = new Set(queue.map(({ path }) => path));
  const files: JobFile[] = [];
  for (const reference of queue) {
    const { path, job, home, depth } = reference;
    const content = files.length < FILES_MAX ? await readText(root, path) : undefined;
    if (content === undefined) continue;
    const lines = linesOf(content, reference);
    const named = depth === 0 ? usersIn(path, content) : [];
    const users = [...new Set([...reference.users, ...named])].filter((user) => user !== "root");
    files.push({ path, job, users, lines });

    const isScript = depth === 0 || content.startsWith("#!") || /\.(?:ba)?sh$/.test(path);
    if (!isScript || depth === DEPTH_MAX) continue;
    for (const used of pathsIn(lines, reference)) {
      if (queued.has(used) || queued.size >= LOOKUPS_MAX) continue;
      queued.add(used);
      queue.push({ path: used, job, home, users, depth: depth + 1 });
    }
  }
  return files;
}

/** Names a line of a job's file, as the subject of a sentence. */
export function placeOf({ path, job }: JobFile, number: number): string {
  return job === path ? `${path}:${number}` : `${path}:${number}, which ${job} uses,`;
}

/** A timer runs a service, so the services cover the timers. */
async function findJobs(root: string): Promise<Reference[]> {
  const list = async (folder: string): Promise<string[]> => {
    const names = await readdir(join(root, folder)).catch(() => []);
    return names.sort().map((name) => join(folder, name));
  };
  const services = async (folder: string): Promise<string[]> => {
    const entries = await list(folder);
    const dropIns = entries.filter((path) => path.endsWith(".service.d")).map(list);
    const units = entries.filter((path) => path.endsWith(".service"));
    return [...units, ...(await Promise.all(dropIns)).flat()];
  };
  const jobs: Reference[] = [];
  const add = (paths: readonly string[], home: string, user = "root"): void => {
    for (const path of paths) jobs.push({ path, job: path, home, users: [user], depth: 0 });
  };

  add(["/etc/crontab", "/etc/anacrontab", "/etc/rc.local"], "/root");
  for (const folder of CRON_FOLDERS) add(await list(folder), "/root");
  add(await services("/etc/systemd/system"), "/root");

  const homes = await readHomes(root);
  for (const folder of CRONTAB_FOLDERS) {
    for (const path of await list(folder))
      add([path], homes.get(basename(path)) ?? "/root", basename(path));
  }
  // The first account of a home directory counts as its owner.
  const owners = new Map([...homes].reverse().map(([user, home]) => [home, user]));
  for (const [home, user] of owners)
    add(await services(join(home, ".config/systemd/user")), home, user);
  return jobs;
}

/** Returns the users that a service or a system crontab names. */
function usersIn(path: string, content: string): string[] {
  const isCrontab = path === "/etc/crontab" || dirname(path) === "/etc/cron.d";
  const pattern = isCrontab
    ? /^[ \t]*(?:@\w+|[\d*]\S*(?:[ \t]+\S+){4})[ \t]+(\S+)/gm
    : /^User=(\S+)/gm;
  return [...content.matchAll(pattern)].map(([, user = ""]) => user);
}

async function readHomes(root: string): Promise<Map<string, string>> {
  const accounts = await readFile(join(root, "etc/passwd"), "utf8").catch(() => "");
  const fields = accounts.split("\n").map((line) => line.split(":"));
  return new Map(fields.map(([name = "", , , , , home = "/root"]) => [name, home]));
}

/** Returns the content of a small text file of the user's. */
async function readText(root: string, path: string): Promise<string | undefined> {
  if (SKIPPED.test(path)) return undefined;
  try {
    const file = await realpath(join(root, path));
    const stats = await stat(file);
    if (SKIPPED.test(file) || !stats.isFile() || stats.size > FILE_BYTES_MAX) return undefined;
    const content = await readFile(file, "utf8");
    return content.includes("\0") ? undefined : content;
  } catch {
    return undefined;
  }
}

/** Joins continued lines, drops comments, and replaces the variables that have plain values. */
function linesOf(content: string, { path, home }: Reference): Line[] {
  const variables = new Map([["HOME", home]]);
  const isUnit = /\.service(?:\.d\/|$)/.test(path);
  const lines: Line[] = [];
  let number = 1;
  for (const written of content.split(/(?<!\\)\n/)) {
    const text = written
      .slice(0, LINE_LENGTH_MAX)
      .replaceAll("\\\n", " ")
      .replaceAll("\t", " ")
      .replace(/(?:^| )#.*/, "")
      .replace(/\$\(dirname [^)]*\)+|\$\{0%\/\*\}/g, () => dirname(path))
      .replace(/(?<=^|[ =])(?:~|%h)(?=\/)/g, () => home)
      .replace(/\$\{?(\w+)\}?/g, (whole, name: string) => variables.get(name) ?? whole)
      .slice(0, LINE_LENGTH_MAX);
    const [, name, value] = /^ *(?:export )?(\w+)=["']?([^"'$`;]+)["']? *$/.exec(text) ?? [];
    if (name !== undefined && value !== undefined) variables.set(name, value);

    if (!isUnit || /^(?:Exec|Environment|WorkingDirectory)/.test(text))
      lines.push({ number, text });
    number += written.split("\n").length;
  }
  return lines;
}

/** Returns the paths that a file's words may mean. Most of them do not exist. */
function pathsIn(lines: readonly Line[], { path, home }: Reference): string[] {
  const folders = new Set([dirname(path), home]);
  const paths: string[] = [];
  for (const { text } of lines) {
    const command = text.replaceAll(/["']/g, "").replace(/>+ *\S+/g, "");
    for (const [, folder = ""] of command.matchAll(/(?:\bcd +|WorkingDirectory=)(\/[^ ;&|]*)/g))
      folders.add(folder);

    for (const word of command.split(/[ =;&|()<`,]+/)) {
      // systemd allows these characters before a program.
      const name = word.replace(/^[-@+!:]+(?=\/)/, "");
      if (!/^[\w./][\w./@+-]*$/.test(name)) continue;
      const places = /[./]/.test(name) ? [...folders] : [];
      if (!name.includes("/")) places.push(...COMMAND_FOLDERS);
      paths.push(...places.map((folder) => resolve(folder, name)));
    }
  }
  return paths;
}
