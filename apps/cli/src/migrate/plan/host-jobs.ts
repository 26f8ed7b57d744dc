import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { note, type Row } from "./rows.js";

const FOLDERS = [
  ...["d", "hourly", "daily", "weekly", "monthly"].map((suffix) => `/etc/cron.${suffix}`),
  "/var/spool/cron",
  "/var/spool/cron/crontabs",
  "/etc/systemd/system",
];
const DOCKER_CALL =
  /(?<!flotilla )\bdocker(?:-compose| +(?:compose|container|exec|restart|run|start|system|volume))\s/;

/** Names the cron jobs and systemd units that call Docker. They may start or prune the old containers. */
export async function hostJobRows(): Promise<Row[]> {
  const paths = ["/etc/crontab", "/etc/rc.local"];
  for (const folder of FOLDERS) {
    const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
    paths.push(...entries.filter((entry) => entry.isFile()).map(({ name }) => join(folder, name)));
  }

  const rows: Row[] = [];
  for (const path of paths) {
    const lines = (await readFile(path, "utf8").catch(() => "")).split("\n");
    const index = lines.findIndex((line) => DOCKER_CALL.test(line.replace(/(?:^|\s)#.*/, "")));
    if (index < 0) continue;
    const text = `${path}:${index + 1} calls docker, and may start or delete the old containers`;
    rows.push(note("this server", text, "turn it off, or make it call flotilla docker"));
  }
  return rows;
}
