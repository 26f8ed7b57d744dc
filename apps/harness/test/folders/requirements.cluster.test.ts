import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { OneMember } from "../units/one-member.js";
import { linesOf, writeFolder } from "./support.js";

const one = OneMember.forThisFile();

const ENABLED = "[Install]\nWantedBy=default.target\n";
const requires = (name: string): string => `[Unit]\nRequires=${name}\nAfter=${name}\n`;

it.each(["same", "earlier"])(
  "starts a newly required job and its dependants, although the %s deployment has stopped it",
  async (stoppedBy) => {
    const log = join(one.directory, `${stoppedBy}.log`);
    const server = `[Service]\nExecStart=/bin/sh -c 'echo %N >>${log}; exec sleep 1000'\n`;
    const job = `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo %N >>${log}'\n`;
    const write = (files) => writeFolder(join(one.directory, stoppedBy), files);
    const folder = write({
      "app.service": server + ENABLED,
      "migrate.service": job + ENABLED,
      "front.service": requires("app.service") + server + ENABLED,
    });
    onTestFinished(async () => void (await one.flotilla("destroy", folder)));
    await one.flotilla("start", folder);
    await waitFor("the first starts", () => linesOf(log).length === 3);

    write({ "migrate.service": job });
    if (stoppedBy === "earlier") await one.flotilla("deploy", "--healthy=0", folder);
    write({ "app.service": requires("migrate.service") + server + ENABLED });
    const { code, stderr } = await one.flotilla("deploy", "--healthy=0", "--deadline=20", folder);
    expect(code, stderr).toBe(0);

    const laterStarts = () => linesOf(log).slice(3);
    await waitFor("the app", () => laterStarts().includes("app"));
    await waitFor("the front", () => laterStarts().includes("front"));
    expect(laterStarts()[0]).toBe("migrate");
  },
);
