import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RealProcess } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { shellProject } from "../compose/project.js";
import {
  BUSYBOX,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { doctorClears, doctorNames } from "../operations/support.js";
import { localPool, PLAIN } from "../pools/support.js";
import { run } from "../run.js";
import { canBackUp, passwordFile } from "./support.js";

/** Prints the address of each client. */
const RECEIVER = `require("http").createServer((request, response) => {
  console.log(request.socket.remoteAddress); response.end();
}).listen(9000, process.argv[1], () => console.log("listening"))`;
const TIMER = "[Timer]\nOnCalendar=*:*:*\nAccuracySec=1\n";
const GLOBAL = "[X-Fleet]\nGlobal=true\n";
const touching = (name: string) => `[Service]\nType=oneshot\nExecStart=/bin/touch /run/${name}\n`;

describe.runIf(canBackUp && hasRelease)(
  "a trial restore of a backup that 0.7.0 made",
  { timeout: 600_000 },
  () => {
    let cluster: NetworkCluster;
    let trial: NetworkMachine;
    let receiver: RealProcess;
    let repository: string;
    let files: string;

    const filesOfRepository = async () =>
      (await run("find", [repository, "-printf", "%p %s %T@\n"])).stdout;
    const inside = (script: string) => untilRunIn(trial.api, "shop-web@1", script);
    /** The things that the restored cluster has done as if it were the original. */
    async function acts() {
      const marks = (await trial.exec("ls", "/run")).stdout.match(/^acted-.*/gm) ?? [];
      const hasAlerted = receiver.output().split("\n").includes(trial.ip);
      const hasServers = (await trial.api.pools.list()).some(({ machines }) => machines.length > 0);
      return [...marks, ...(hasAlerted ? ["alert"] : []), ...(hasServers ? ["pool"] : [])];
    }

    beforeAll(async () => {
      const bin = join(await releasedBuild(), "bin");
      cluster = await startNetworkCluster({ machines: 1, bin });
      const [original] = cluster.machines;
      const [command, ...enter] = cluster.client.enter;
      const args = [...enter, process.execPath, "-e", RECEIVER, cluster.client.ip];
      receiver = new RealProcess({ command, args, log: join(cluster.root, "receiver.log") });
      await original.exec("mount", "-t", "tmpfs", "tmpfs", "/mnt");
      await cluster.buildBusybox(bin);
      const service = { image: BUSYBOX, init: true, command: "sleep 100000" };
      const project = shellProject(
        cluster,
        "shop",
        {
          services: {
            web: {
              ...service,
              volumes: ["plain:/plain", "pooled:/pooled", "/mnt/data:/path"],
              "x-flotilla": { sticky: true },
            },
            db: { ...service, volumes: ["dumped:/dumped"] },
          },
          volumes: {
            plain: {},
            pooled: { "x-flotilla": { snapshots: true } },
            dumped: { "x-flotilla": { backup: { method: "dump", command: "echo rows" } } },
          },
        },
        {
          "once.timer": TIMER,
          "once.service": touching("acted-timer"),
          "each.timer": TIMER + GLOBAL,
          "each.service": touching("acted-global-timer") + GLOBAL,
        },
      );
      await project.ok(`"${process.execPath}" "${bin}/flotilla" compose up -d
      flotilla compose exec -T web sh -c 'echo saved | tee /plain/file /pooled/file /path/file'
      flotilla submit once.service; flotilla load each.service; flotilla start once.timer each.timer
      flotilla ingress address add --no-block --command 'touch /run/acted-address' www.shop.test
      flotilla alert add --type heartbeat --every 10s http://${cluster.client.ip}:9000/`);
      repository = join(cluster.root, "repository");
      const password = ["--password-file", passwordFile(cluster)];
      await cluster.ok("backup", "configure", repository, ...password);
      // A job that is running at the backup is part of the restored state.
      await cluster.ok("stop", "once.timer");
      await waitFor(
        "the job to end",
        async () =>
          !(await cluster.api.states()).some(
            ({ name, active }) => name === "once.service" && active !== "inactive",
          ),
      );
      await cluster.ok("backup", "run");
      await original.powerOff();
      files = await filesOfRepository();

      trial = await cluster.addMachine("trial");
      await trial.exec("mount", "-t", "tmpfs", "tmpfs", "/mnt");
      await trial.init("--restore-from", repository, ...password, "--trial");
    }, 900_000);

    afterAll(async () => {
      await receiver?.stop();
      await cluster?.[Symbol.asyncDispose]();
    });

    it("has the data, which a project's restore also brings back", async () => {
      const read = "cat /plain/file /pooled/file /path/file";
      expect(await inside(read)).toBe("saved\nsaved\nsaved\n");
      await trial.ok("start", "--no-block", "once.timer");
      await trial.ok(
        "pool",
        "create",
        "web",
        "--min=1",
        ...localPool(join(cluster.root, "pool"), ...PLAIN),
      );
      await inside("echo changed | tee /plain/file /pooled/file /path/file");
      await trial.ok(
        "backup",
        "restore",
        "--project",
        "shop",
        "--accept",
        "not-restored:shop_dumped",
      );
      expect(await inside(read)).toBe("saved\nsaved\nsaved\n");
      expect(await trial.ok("backup", "dump", "shop_dumped")).toBe("rows\n");
    });

    it("prints a command that starts the service whose backup is a dump", async () => {
      const [, command] = /shop_dumped was not restored.*: flotilla (.*)/.exec(
        trial.daemon.output(),
      );
      await trial.ok(...command.split(" "));
      await trial.pidsOf("shop-db@1.service", 1);
    });

    it("does nothing in the original's name, and leaves its repository as it is", async () => {
      const configure = ["configure", repository, "--password-file", passwordFile(cluster)];
      for (const args of [["run"], ["verify"], configure]) {
        expect(await trial.flotilla("backup", ...args)).toMatchObject({
          code: 1,
          stderr: expect.stringContaining("flotilla backup resume"),
        });
      }
      expect(await acts()).toEqual([]);
      expect(await filesOfRepository()).toBe(files);
    });

    it("resumes everything with the command that it and doctor print", async () => {
      const { hint } = await doctorNames(trial.api, "trial-restore");
      const [command] = /flotilla .*/.exec(hint);
      expect(trial.daemon.output()).toMatch(new RegExp(`This is a trial.*${command}\n`));
      await trial.ok(...command.split(" ").slice(1));
      await waitFor("everything", async () => {
        expect(await acts()).toEqual([
          "acted-address",
          "acted-global-timer",
          "acted-timer",
          "alert",
          "pool",
        ]);
        return true;
      });
      await doctorClears(trial.api, "trial-restore", "backups-paused");
    });
  },
);
