import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { canRunIngress } from "../ingress/pebble.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { doctorClears, doctorNames } from "../operations/support.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";

const PASSWORD = "correct-horse-battery";
const FOREIGN = "only-on-the-first-machine";

const container = (script: string, more: string) => `[Container]
Image=${BUSYBOX}
StopSignal=KILL
Exec=sh -c "${script}"
${more}
[X-Flotilla]
Machine=n3
`;
const service = (machine: string, more = "") =>
  `[Service]\nExecStart=/bin/sleep 100000\n${more}\n[X-Flotilla]\nMachine=${machine}\n`;

it.runIf(canRunNetworkCluster && canRunIngress)(
  "machines that boot without a quorum start what they last ran, and keep it when the quorum returns",
  async () => {
    const flags = ["--machine-ttl=10"];
    const cluster = untilFinished(await startNetworkCluster({ workers: 1, flags }));
    const [n1, n2, n3] = cluster.machines;
    await n1.sees("voter up", "learner up", "worker up");
    await cluster.loadBusybox();
    await n1.api.secrets.set("secret", "password", PASSWORD);
    const [ran, seen] = [join(cluster.root, "ran"), join(cluster.root, "seen")];
    appendFileSync(ran, "");
    const units = {
      db: container(
        "[ -f /data/row ] || cat /proc/sys/kernel/random/uuid >/data/row; sleep 2; exec httpd -f -p 80 -h /data",
        "Network=shop\nNetworkAlias=db\nVolume=data:/data\n[X-Health]\nReadyTCP=80",
      ),
      web: container(
        "mkdir /www && wget -O /www/index.html http://db/row && exec httpd -f -p 80 -h /www",
        "Network=shop\n[X-Flotilla]\nWaitFor=db.service healthy\nIngress=shop.test 80 tls=off",
      ),
      client: service("n3", "[Unit]\nRequires=elsewhere.service"),
      obsolete: service("n3"),
      fenced: service("n3", "[X-Flotilla]\nWhenCutOff=stop"),
      dependent: service("n3", "[Unit]\nRequires=fenced.service"),
      locked: service("n3", "[X-Flotilla]\nSecret=password,type=env,target=PASSWORD"),
      elsewhere: service("n1", `Environment=TOKEN=${FOREIGN}`),
      unlocked: service(
        "n2",
        `ExecStartPre=/bin/sh -c "printenv PASSWORD >>${seen}"\n[X-Flotilla]\nSecret=password,type=env,target=PASSWORD`,
      ),
    };
    const job = `[Service]\nType=oneshot\nRestart=on-failure\nExecStart=/bin/sh -c "echo >>${ran}; sleep 100000"\n[X-Flotilla]\nMachine=n3\n`;
    for (const [name, content] of Object.entries({ ...units, job })) {
      await n1.api.put(`${name}.service`, { content, desired: "launched" });
    }
    const activeOn = async (machine) => {
      const states = await machine.api.states();
      const own = states.filter((each) => each.machine === machine.id && each.active === "active");
      return Object.fromEntries(own.map(({ name, mainPid }) => [name.split(".")[0], mainPid]));
    };
    const page = () =>
      waitFor("the page", async () => {
        const curl = ["curl", "-sf", "-m", "5", "-H", "Host: shop.test", `http://${n3.ip}/`];
        return (await cluster.onClient(...curl)).stdout || undefined;
      });
    for (const name of Object.keys(units)) await n1.pidsOf(`${name}.service`, 1);
    const row = await page();
    await waitFor("the job", () => readFileSync(ran, "utf8") === "\n");
    const saved = join(n3.data, "last-state.json");
    await waitFor(
      "the save",
      () => !existsSync(saved) || /job\.service/.test(readFileSync(saved, "utf8")),
    );

    await cluster.powerOff();
    await Promise.all([n2.powerOn(), n3.powerOn()]);
    expect(await page()).toBe(row);
    await waitFor("the manager's secret", async () => "unlocked" in (await activeOn(n2)));
    expect(readFileSync(seen, "utf8")).toBe(`${PASSWORD}\n${PASSWORD}\n`);
    const before = await activeOn(n3);
    expect(
      Object.keys(before)
        .filter((name) => name in units)
        .sort(),
    ).toEqual(["client", "db", "obsolete", "web"]);
    expect(readFileSync(ran, "utf8")).toBe("\n");
    expect(
      (await run("grep", ["-rlF", "-D", "skip", "-e", PASSWORD, "-e", FOREIGN, n3.data])).stdout,
    ).toBe("");

    const { findings } = await n3.api.doctor();
    const waiting = findings.filter(({ code }) => code === "unit-needs-quorum");
    expect(Object.fromEntries(waiting.map(({ where, what }) => [where, what]))).toEqual({
      "job.service": expect.stringContaining("it is a job"),
      "fenced.service": expect.stringContaining("WhenCutOff=stop"),
      "dependent.service": expect.stringContaining("it needs fenced.service"),
      "locked.service": expect.stringContaining("waiting for secret password"),
    });
    await doctorNames(n2.api, "store-no-leader");
    expect(await n2.ok("machine", "ls")).toMatch(/^n1\s.*\sunknown\s/m);
    await expect(n2.api.put("new.service", { content: service("n2") })).rejects.toThrow(
      /no quorum/,
    );

    // The cluster changes before the worker hears of it.
    await n3.host.disconnect();
    await n1.powerOn();
    await n2.printed(/node is up/);
    await n1.printed(/node is up/);
    await n1.ok("destroy", "--no-block", "obsolete.service");
    await n3.host.reconnect();
    for (const name of ["fenced", "dependent", "locked"]) await n1.pidsOf(`${name}.service`, 1);
    await n3.printed(/node is up/);
    await waitFor("the obsolete unit to stop", async () => {
      return (await n3.exec("kill", "-0", String(before.obsolete))).code !== 0;
    });
    const { client, db, web } = before;
    expect(await activeOn(n3)).toMatchObject({ client, db, web });
    expect(readFileSync(seen, "utf8")).toBe(`${PASSWORD}\n${PASSWORD}\n`);
    expect(await page()).toBe(row);
    await doctorClears(n1.api, "started-offline", "unit-needs-quorum");
  },
  600_000,
);
