import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { RealProcess } from "../../src/index.js";
import { startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";
import { canRunStandby, IDLE_UNIT, SLOWLY, shippedTo } from "./support.js";

const FLAGS = ["--network=false", "--ingress=false", "--machine-ttl=15"];
/** Appends the body of each request to a file. */
const RECEIVER = `require("http").createServer(async (request, response) => {
  require("fs").appendFileSync(process.argv[1], await require("stream/consumers").text(request) + "\\n");
  response.end();
}).listen(5001, "127.0.0.1")`;

it.runIf(canRunStandby)(
  "a failover is announced once, and its loss is a finding until it is acknowledged",
  { timeout: 900_000 },
  async () => {
    const cluster = untilFinished(
      await startNetworkCluster({ machines: 2, workers: 1, flags: FLAGS }),
    );
    const [manager, worker] = cluster.machines;
    const file = join(cluster.root, "alerts");
    const [command, ...enter] = manager.host.enter;
    const args = [...enter, process.execPath, "-e", RECEIVER, file];
    const receiver = new RealProcess({ command, args, log: join(cluster.root, "receiver.log") });
    onTestFinished(() => receiver.kill());
    const sent = (list: string) =>
      (existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : []).flatMap(
        (line) => JSON.parse(line)[list] ?? [],
      );
    const finding = async (code: string) =>
      (await manager.api.doctor()).findings.find((one) => one.code === code);

    await cluster.ok("alert", "add", "http://127.0.0.1:5001", "--severity=error", "--after=4s");
    await cluster.loadBusybox();
    await cluster.api.volumes.create("data", { machine: worker.name });
    await cluster.api.put("db.container", { content: IDLE_UNIT, desired: "launched" });
    await untilRunIn(manager.api, "db", "echo 1 >/data/rows; sync", SLOWLY);
    await shippedTo(cluster, manager, manager);
    await worker.powerOff();
    const hasFailedOver = async () =>
      (await manager.api.states()).some(
        ({ name, machine, mainPid }) => name === "db.service" && machine === manager.id && mainPid,
      );
    await waitFor("the failover", hasFailedOver, SLOWLY);

    const isLoss = ({ code }) => code === "volume-writes-lost";
    await waitFor("the alert", () => sent("firing").some(isLoss), SLOWLY);
    const what = /^it has failed over from n2 to n1, and lost any writes after \d{4}-.* UTC/;
    expect(sent("firing").filter(isLoss)).toMatchObject([
      { where: "data", what: expect.stringMatching(what) },
    ]);

    await worker.powerOn();
    const copy = await waitFor("the old copy", () => finding("volume-orphaned"), SLOWLY);
    expect(copy.what).toContain("n2 has the only copy of the writes after");
    const [, name] = /^flotilla volume backup (\S+) lost.tar/.exec(copy.hint);
    const archive = join(cluster.root, "lost.tar");
    await cluster.ok("volume", "backup", name, archive);
    expect((await run("tar", ["tf", archive])).stdout).toContain("rows");
    expect(await cluster.ok("volume", "ls")).toContain("orphaned, has lost writes");

    await cluster.ok("volume", "rm", name);
    const { id, hint } = await finding("volume-writes-lost");
    expect(hint).toContain(`flotilla doctor accept ${id} `);
    expect(await cluster.ok("doctor", "accept")).toContain(id);
    await cluster.ok("doctor", "accept", id);
    expect((await manager.flotilla("doctor")).stdout).toMatch(/, apart from 1 accepted\.\n$/);
    await waitFor("the alert's end", () => sent("resolved").some(isLoss), SLOWLY);
    expect(sent("announcements")).toMatchObject([
      { code: "volume-failed-over", where: "data", what: expect.stringMatching(what) },
    ]);
  },
);
