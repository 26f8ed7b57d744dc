// The one program that all simulated containers run, as a shell script and as its model.
import { EventEmitter } from "node:events";
import type { Task } from "./edges/runtime.js";
import type { Inode } from "./kernel/disk.js";

/** For real clusters. {@link Applications} must behave as this does. */
export const SCRIPT = `trap 'exit 143' TERM
pause() { sleep "$1" & wait $!; }
add() { for d in $DATA; do echo "$(hostname) $1" >>"$d/rows\${BY_HOST:+-$(hostname)}"; done; }
if [ -n "$TASK" ]; then echo "version $VERSION"; pause "$TASK_SECONDS"; add "task $TASK"; exit; fi
[ -z "$LARGE" ] || for d in $DATA; do [ -e "$d/large" ] || yes | head -c 300m >"$d/large"; done
add "migrated to $VERSION.$SETTING"; fault=\${FAULT:-$IMAGE_FAULT}
if [ "$fault" = crash ]; then pause 1; exit 1; fi
if [ "$fault" = exit-137 ]; then pause 1; exit 137; fi
if [ "$fault" = hang ]; then pause 9999999; fi
[ -z "$REJOINS" ] || [ "$(grep -c migrated $DATA/rows)" = 1 ] || until ping -c1 "$REJOINS"; do pause 1; done
while [ "$fault" = unready ]; do wget -qO/dev/null "$USES:8080" && add "row $(date +%s)"; pause 2; done
for i in $(seq "$DURATION"); do
  pause 1; [ -z "$USES" ] || wget -qO/dev/null "$USES:8080" || exit 2
done
if [ "$ROLE" = job ]; then exit; fi
mkdir -p /www/admin; echo "$(hostname) $VERSION.$SETTING" | tee /www/index.html >/www/admin/index.html
httpd -p 8080 -h /www; touch /ready
if [ "$fault" = late-crash ]; then pause 12; exit 1; fi
while :; do add "row $(date +%s)"; pause 2; done
`;

const ROW_MS = 2_000;
const LATE_CRASH_MS = 12_000;
const BALLAST_BYTES = 300 * 2 ** 20;

/** One run of the program. */
export interface Container {
  readonly task: Task;
  readonly project: string;
  readonly service: string;
  /** A one-off container has the role `task`. */
  readonly role: "server" | "job" | "task";
  /** The image's version. */
  readonly version: number;
  /** Stands for the service's definition. */
  readonly setting: number;
  /** The date of its start. */
  readonly startedAt: number;
  /** The directories that it has mounted, by their paths in it. */
  readonly directories: Map<string, Inode>;
  isServing: boolean;
}

/**
 * Runs containers. It emits `start`, `serving` and `exit` with the container, `read` with the container,
 * the name of a mount and its rows, and `write` with those and the new row.
 */
export class Applications extends EventEmitter {
  readonly running = new Set<Container>();
  readonly #projects: readonly string[];
  #rows = 0;

  constructor(projects: readonly string[]) {
    super();
    this.setMaxListeners(0);
    this.#projects = projects.toSorted((a, b) => b.length - a.length);
  }

  /** Returns the containers of a project that answer requests. */
  serving(project?: string): Container[] {
    return [...this.running].filter(
      (one) => one.isServing && (project ?? one.project) === one.project,
    );
  }

  /** The runtime calls this for each container and each health check. */
  launch(task: Task) {
    if (task.spec.container === "enter") {
      const isReady = this.serving().some((one) => one.task.sandbox === task.sandbox);
      task.after(1, () => task.end(isReady ? 0 : 1));
      return undefined;
    }
    if (task.spec.user === "missing") {
      return { step: "USER", exitCode: 217, message: "no such user" };
    }
    const { TASK, ROLE, SERVICE, VERSION = 0, SETTING } = task.env;
    const container = {
      task,
      project: this.#projects.find((name) => task.sandbox.id.startsWith(`${name}-`)) ?? "",
      service: SERVICE,
      role: TASK ? "task" : ROLE,
      version: Number(VERSION),
      setting: Number(SETTING),
      startedAt: task.host.kernel.clock.wall,
      directories: new Map(),
      isServing: false,
    };
    this.running.add(container);
    task.on("SIGTERM", () => task.after(100, () => task.end(143)));
    task.once("end", () => {
      this.running.delete(container);
      this.emit("exit", container);
    });
    this.emit("start", container);
    void this.#run(container).then((status) => task.end(status));
    return undefined;
  }

  async #run(container: Container): Promise<number> {
    const { task, project, role, version, setting } = container;
    const { TASK, TASK_SECONDS, FAULT, IMAGE_FAULT, DURATION, USES } = task.env;
    if (role === "task") {
      await task.sleep(Number(TASK_SECONDS) * 1_000 + 20);
      if (!task.env.BY_HOST) this.#add(container, `task ${TASK}`);
      return 0;
    }
    this.#add(container, `migrated ${container.service} to ${version}.${setting}`);
    const fault = FAULT ?? IMAGE_FAULT;
    if (fault === "crash") return await task.sleep(1_000).then(() => 1);
    if (fault === "exit-137") return await task.sleep(1_000).then(() => 137);
    if (fault === "hang") await new Promise(() => {});
    if (task.env.REJOINS) await this.#rejoin(container);
    const hasPeer = () => this.serving(project).some(({ service }) => service === USES);
    while (fault === "unready") {
      if (hasPeer() && !task.isFrozen) this.#add(container, "row");
      await task.sleep(ROW_MS);
    }
    for (let second = 0; second < Number(DURATION); second++) {
      await task.sleep(1_000);
      if (USES && !hasPeer()) return 2;
    }
    if (role === "job") return 0;
    container.isServing = true;
    this.emit("serving", container);
    if (fault === "late-crash") return await task.sleep(LATE_CRASH_MS).then(() => 1);
    for (;;) {
      if (!task.isFrozen) this.#add(container, "row");
      await task.sleep(ROW_MS);
    }
  }

  /** Waits for the other member of its cluster, unless its data is new. */
  async #rejoin({ task, project, directories }: Container): Promise<void> {
    const rows = directories.get(task.env.DATA).entries.get("rows").data.toString();
    if (rows.match(/migrated/g).length === 1) return;

    const isMember = (one: Container) =>
      one.project === project && one.service === task.env.REJOINS;
    while (![...this.running].some(isMember)) await task.sleep(1_000);
  }

  #add(container: Container, text: string): void {
    const { directories, task } = container;
    const { env, host, spec } = task;
    for (const path of env.DATA?.split(" ") ?? []) {
      const mount = spec.container.mounts.find((one) => one.path === path);
      if (mount === undefined || mount.readOnly) continue;
      // As a bind mount does, it follows the directory through renames.
      if (!directories.has(path)) directories.set(path, host.disk.get(mount.source));
      const directory = directories.get(path);
      const name = path.slice("/data/".length);
      const file = env.BY_HOST ? `rows-${spec.container.hostname}` : "rows";
      const row = `${container.project} ${text} #${++this.#rows}`;
      const rows = directory.entries.get(file)?.data.toString() ?? "";
      this.emit("read", container, name, rows);
      const node = host.disk.writeIn(directory, file, `${rows}${row}\n`);
      if (node === undefined) continue;
      if (rows === "" && env.LARGE) node.ballast = BALLAST_BYTES;
      this.emit("write", container, name, row);
    }
  }
}
