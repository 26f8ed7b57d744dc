import { join } from "node:path";
import { expect, it } from "vitest";
import { FLOTILLA, FLOTILLAD, FlotillaCluster, waitFor } from "../../src/index.js";
import { edit, linesOf, writeFolder } from "../folders/support.js";
import { run } from "../run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { hasRelease, releasedBuild } from "./release.js";

const server = (script: string) => `[Service]\nExecStart=/bin/sh -c '${script}; exec sleep 9999'\n`;
const job = (script: string) => `[Service]\nType=oneshot\nExecStart=/bin/sh -c '${script}'\n`;

function filesOf(log: string): Record<string, string> {
  return {
    "shop.target":
      "[Unit]\nWants=web.service worker@a.service\n[Install]\nWantedBy=default.target\n",
    "web.service": `[Unit]\nRequires=migrate.service\nAfter=migrate.service\n${server(`echo $WORD >>${log}`)}EnvironmentFile=web.env\n`,
    "web.env": "WORD=first\n",
    "migrate.service": job("true"),
    "worker@.service": server("true"),
    "dump.service": job(`echo dump >>${log}`),
    "dump.timer": "[Timer]\nOnCalendar=2099-01-01\n[Install]\nWantedBy=timers.target\n",
  };
}

it.runIf(hasRelease)(
  "adopts a folder of 0.6.0 without a restart, and both releases' commands deploy it",
  { timeout: 600_000 },
  async () => {
    const directory = temporaryDirectory();
    const bin = join(await releasedBuild("fdec1d889"), "bin");
    const cluster = untilFinished(
      await FlotillaCluster.create({ directory, members: 1, flags: [LONG_LEASES] }),
    );
    const [member] = cluster.members;
    member.executable = join(bin, "flotillad");
    await cluster.startAll();

    const env = { FLOTILLA_ENDPOINT: member.socket };
    const commandOf = (program: string) => async (line: string) => {
      const { code, stderr } = await run(process.execPath, [program, ...line.split(" ")], { env });
      if (code !== 0) throw new Error(stderr);
    };
    const [released, current] = [join(bin, "flotilla"), FLOTILLA].map(commandOf);
    const pids = async () =>
      (await member.api.states()).flatMap(({ name, mainPid }) =>
        mainPid ? `${name} ${mainPid}` : [],
      );

    const log = join(directory, "log");
    const folder = writeFolder(join(directory, "shop"), filesOf(log));
    await released(`start --wait ${folder}`);
    await released("start worker@1");
    await waitFor("three servers", async () => (await pids()).length === 3);
    const before = await pids();
    await expect(current(`deploy ${folder}`)).rejects.toThrow("first run flotilla update apply");

    member.process.signal("SIGUSR2");
    await member.process.exited;
    member.executable = FLOTILLAD;
    member.start();
    await member.ready();
    await expect
      .poll(() => member.api.projects.list({ folders: true }), { timeout: 60_000 })
      .toMatchObject([{ name: "shop", isFolder: true }]);
    await released(`deploy --healthy=0 ${folder}`);
    await current(`start ${folder}`);
    await current(`deploy --healthy=0 ${folder}`);
    expect(await pids()).toEqual(before);

    // The adopted state is a revision like any other.
    edit(`${folder}web.env`, "first", "second");
    await current(`deploy --healthy=0 ${folder}`);
    await current("compose -p shop rollback");
    edit(`${folder}web.env`, "second", "third");
    await released(`deploy --healthy=0 ${folder}`);
    await released("restart web");
    await waitFor("the restart", () => linesOf(log).length === 5);
    expect(linesOf(log)).toEqual(["first", "second", "first", "third", "third"]);
    expect(await pids()).toEqual(
      expect.arrayContaining(before.filter((one) => /^worker/.test(one))),
    );

    await released(`destroy ${folder}`);
    await released(`start ${folder}`);
  },
);
