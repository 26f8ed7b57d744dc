import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { FLOTILLA, RealProcess } from "../../src/index.js";
import { shellProject } from "../compose/project.js";
import { canSsh } from "../fleet/ssh-server.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canBackUp, passwordFile, RESTICS } from "./support.js";

/** Serves SFTP on the cluster's client host. */
async function startSftp({ root, client }: NetworkCluster) {
  const directory = mkdtempSync(join(root, "sftp-"));
  const file = (name) => join(directory, name);
  for (const key of ["host", "user"]) {
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", file(key)]);
  }
  writeFileSync(file("known"), `${client.ip} ${readFileSync(file("host.pub"), "utf8")}`);
  writeFileSync(
    file("config"),
    `ListenAddress ${client.ip}\nHostKey ${file("host")}\nAuthorizedKeysFile ${file("user.pub")}
PidFile none\nStrictModes no\nUsePAM no\nSubsystem sftp internal-sftp\n`,
  );
  mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
  const [command, ...enter] = client.enter;
  const args = [...enter, "/usr/sbin/sshd", "-D", "-e", "-f", file("config")];
  const server = new RealProcess({ command, args, log: file("log") });
  await waitFor("sshd", () => server.output().includes("Server listening"));
  return {
    path: file("repository"),
    location: `sftp:root@${client.ip}:${file("repository")}`,
    flags: ["--ssh-key", file("user"), "--known-hosts", file("known")],
    sshConfig: `IdentityFile ${file("user")}\nUserKnownHostsFile ${file("known")}`,
    [Symbol.asyncDispose]: async () => void (await server.stop()),
  };
}

it.runIf(canBackUp && canSsh).each(RESTICS)(
  "restores the last complete copy over SFTP, although a later incomplete one was not deleted, with $restic",
  { timeout: 400_000 },
  async ({ PATH }) => {
    const prepare = ({ env }) => Object.assign(env, { PATH });
    await using cluster = await startNetworkCluster({ machines: 1, prepare });
    await using sftp = await startSftp(cluster);
    const [old] = cluster.machines;
    const password = ["--password-file", passwordFile(cluster)];
    await cluster.loadBusybox();
    const project = shellProject(cluster, "app", {
      services: {
        web: { image: BUSYBOX, init: true, command: "sleep 100000", volumes: ["data:/data"] },
      },
      volumes: { data: { "x-flotilla": { backup: { method: "live" } } } },
    });
    await project.ok("flotilla compose up -d");
    const write = (text) =>
      project.ok(`flotilla compose exec -T web sh -c 'echo ${text} >/data/a'`);
    await write("complete");
    await cluster.ok("backup", "configure", sftp.location, ...password, ...sftp.flags);
    await waitFor("a backup", async () => (await cluster.flotilla("backup", "run")).code === 0);

    // A fresh lock of another host keeps restic from deleting snapshots, but not from adding them.
    const holder = new RealProcess({
      command: "unshare",
      args: [
        ...["--uts", "sh", "-c", 'hostname other; mkfifo "$0"; exec restic "$@" <>"$0"'],
        join(cluster.root, "input"),
        ...["--no-cache", "-r", sftp.path, ...password, "backup", "--stdin", "--json"],
      ],
      log: join(cluster.root, "holder.log"),
    });
    await using _holder = { [Symbol.asyncDispose]: async () => void (await holder.stop()) };
    await waitFor("the lock", () => readdirSync(join(sftp.path, "locks")).length > 0);
    await write("incomplete");
    const [{ name, id }] = await cluster.api.volumes.list();
    const unreadable = join(old.data, "volumes", name, id, "unreadable");
    await old.exec("sh", "-c", `touch ${unreadable}; mount --bind /proc/1/mem ${unreadable}`);
    const { stderr } = await cluster.flotilla("backup", "run");
    await old.exec("umount", unreadable);
    expect(stderr).toMatch(/cannot delete expired backups.*the copy is incomplete/s);

    const fresh = await cluster.addMachine("fresh");
    prepare(fresh);
    const directory = "/etc/ssh/ssh_config.d";
    const configure = `mount -t tmpfs tmpfs ${directory}; echo "$0" >${directory}/test.conf`;
    await fresh.exec("sh", "-ec", configure, sftp.sshConfig);
    await fresh.init("--restore-from", sftp.location, ...password);
    const read = [
      `--endpoint=unix://${fresh.data}/api.sock`,
      "exec",
      "app-web@1",
      "cat",
      "/data/a",
    ];
    const { stdout } = await waitFor("the application", async () => {
      const result = await fresh.exec(process.execPath, FLOTILLA, ...read);
      return result.code === 0 && result;
    });
    expect(stdout).toBe("complete\n");

    // The restored store is older than the record of the incomplete copy.
    await fresh.ok("backup", "restore", "app_data");
    const again = await untilRunIn(fresh.api, "app-web@1", "cat /data/a");
    expect(again).toBe("complete\n");
  },
);
