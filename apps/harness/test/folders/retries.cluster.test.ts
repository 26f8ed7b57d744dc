import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { OneMember } from "../units/one-member.js";
import { linesOf, writeFolder } from "./support.js";

const one = OneMember.forThisFile();

/** A job that leads its group. It succeeds at its fifth attempt, which is in its second retry. */
const flakyLeader = (log: string): string => `[Unit]
StartLimitBurst=2
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'echo attempt >>${log}; test $$(grep -c attempt ${log}) -ge 5'
Restart=on-failure
[X-Flotilla]
Sticky=yes
`;

const server = (log: string, links: string): string => `[Unit]
${links}
[Service]
ExecStart=/bin/sh -c 'echo %N >>${log}; exec sleep 1000'
[Install]
WantedBy=default.target
`;

it.each(["timer", "service"])(
  "retries a job without a restart of the group that it leads, if you start its %s",
  async (type) => {
    const { api } = one.member;
    const log = join(one.directory, `${type}.log`);
    const folder = writeFolder(join(one.directory, `by-${type}`), {
      "export.service": flakyLeader(log),
      "site.service": server(log, "Before=export.service"),
    });
    onTestFinished(async () => void (await one.flotilla("destroy", folder)));
    await one.flotilla("start", folder);
    await waitFor("the site", () => linesOf(log).includes("site"));
    expect((await api.unit("site.service")).content).toContain("MachineOf=export.service");

    if (type === "service") await one.flotilla("start", "export");
    else await one.launch("export.timer", "[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n");
    await waitFor("its success", async () => {
      return (await api.unit("export.service")).run.type === "succeeded";
    });
    expect(linesOf(log)).toEqual(["site", ...Array(5).fill("attempt")]);
  },
);

it.each(["schema", "store"])(
  "starts a follower of %s once a retry of the leading job that it requires has succeeded",
  async (followed) => {
    const log = join(one.directory, `${followed}.log`);
    const requires = "Requires=schema.service\nAfter=schema.service";
    const follows = (name: string): string => `[X-Fleet]\nMachineOf=${name}.service`;
    // The job is repaired when its group leaves for a retry. As under systemd, a success by Restart= would come
    // too late for the front, and the number of such restarts depends on when the front's start arrives.
    const repaired = join(one.directory, `${followed}.repaired`);
    const repairs = `[Service]\nExecStopPost=/bin/touch ${repaired}`;
    const job = `[Unit]
StartLimitBurst=1
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'test -e ${repaired} && echo schema >>${log}'
Restart=on-failure
[X-Flotilla]
Sticky=yes
`;
    await one.launch("store.service", server(log, `${follows("schema")}\n${repairs}`));
    await one.launch("front.service", server(log, `${requires}\n${follows(followed)}`));
    await one.launch("schema.service", job);

    await waitFor("the service", () => linesOf(log).includes("front"));
    expect(linesOf(log).filter((line) => line !== "store")).toEqual(["schema", "front"]);
  },
);
