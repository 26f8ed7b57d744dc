import { renameSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { RealProcess } from "../../src/index.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { doctorClears, doctorNames } from "../operations/support.js";
import { untilFinished } from "../support.js";
import { canBackUp, passwordFile, savedAccess } from "./support.js";

const HOST = "notes.example.test";
const USERS = "ann:$2y$05$D1zSIfjULC5OJQChfY9dTuiIqgXQ0YgVZIc9jhekIv.5iKfVH0fB2\n";
const SERVE = "mkdir -p /www; echo private-notes >/www/index.html; exec httpd -f -h /www";
const RECEIVER = `require("http").createServer((_, response) => response.end("sent"))
  .listen(9000, process.argv[1])`;
const STATUS = `require("http").get({ host: process.argv[1], headers: { host: "${HOST}" } },
  (response) => { console.log(response.statusCode); response.resume(); }).on("error", () => {})`;

const notes = (protection = {}) => ({
  web: script(SERVE, {
    "x-flotilla": { ingress: { host: HOST, port: 80, tls: "off", ...protection } },
  }),
});

it.runIf(canBackUp)(
  "a restored cluster has the passwords and revocations that came after its backup, and a trial reaches nothing",
  { timeout: 900_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    await cluster.loadBusybox();
    const [command, ...enter] = cluster.client.enter;
    const args = [...enter, process.execPath, "-e", RECEIVER, cluster.client.ip];
    const receiver = new RealProcess({ command, args, log: join(cluster.root, "receiver.log") });
    untilFinished({ [Symbol.asyncDispose]: () => receiver.stop() });

    const project = shellProject(cluster, "notes", { services: notes() }, { "users.txt": USERS });
    await project.ok("flotilla compose up -d");
    await cluster.ok("token", "create", "revoked", "--role=deploy");
    await cluster.ok("token", "create", "kept", "--role=deploy");
    const location = join(cluster.root, "repository");
    const repository = [location, "--password-file", passwordFile(cluster)];
    await cluster.ok("backup", "configure", ...repository, "--schedule=2099-01-01");
    await cluster.api.backups.run();
    const backups = await cluster.api.backups.list();

    // The changes wait while the repository is away.
    renameSync(location, `${location}.away`);
    const secrets = { users: { file: "./users.txt" } };
    project.write({ services: notes({ "basic-auth": "users" }), secrets });
    await project.ok("flotilla compose up -d");
    await cluster.ok("token", "revoke", "revoked");
    expect((await doctorNames(cluster.api, "task-failing")).what).toContain("revocations");
    renameSync(`${location}.away`, location);
    await doctorClears(cluster.api, "task-failing");
    await waitFor("the changes to be saved", () => savedAccess(repository) > 0);
    expect(await cluster.api.backups.list()).toEqual(backups);

    await cluster.powerOff();
    const trial = await cluster.addMachine("trial");
    await trial.init("--restore-from", ...repository, "--trial");
    const tokens = await trial.ok("token", "list");
    expect([tokens.includes("kept"), tokens.includes("revoked")]).toEqual([true, false]);
    await waitFor("the site to ask for its password", async () => {
      const { stdout } = await trial.exec(process.execPath, "-e", STATUS, trial.ip);
      return stdout.trim() === "401";
    });

    const send = `timeout 20 wget -qO- http://${cluster.client.ip}:9000/ || echo blocked`;
    const outcome = async () => (await untilRunIn(trial.api, "notes-web@1", send)).trim();
    expect(await outcome()).toBe("blocked");
    const content = "[Service]\nExecStart=/bin/sleep 9999\n";
    await trial.api.put("plain.service", { content, desired: "launched" });
    await waitFor("a unit on the machine's network to wait", async () =>
      JSON.stringify(await trial.api.states()).includes("this cluster is a trial restore"),
    );

    await trial.ok("backup", "resume");
    await waitFor("the way out", async () => (await outcome()) === "sent");
    await trial.pidsOf("plain.service", 1);
  },
);
