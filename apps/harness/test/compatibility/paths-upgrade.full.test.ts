import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { writeFolder } from "../folders/support.js";
import { BUSYBOX, canRunNetworkCluster } from "../network/cluster.js";
import { hasRelease } from "./release.js";
import { deployedOn, startReleasedMachine } from "./released-machine.js";

const FILES = {
  "site.conf": "site\n",
  "ui.yml": "light\n",
  "www/index.html": "page\n",
  "data/seed": "seed\n",
  "cache/seed": "cached\n",
  "app.env": "WORD=first\n",
};
/** From another computer, these become a config file, two archives and two pinned copies. */
const MOUNTS = [
  "./site.conf:/etc/site.conf:ro",
  "./ui.yml:/etc/ui.yml",
  "./www:/www:ro",
  "./data:/data",
  "./cache:/cache",
];

const MODEL = {
  services: { web: script("exec sleep 9999", { volumes: MOUNTS, env_file: "app.env" }) },
  "x-flotilla": { binds: { "./cache": "pin" } },
};

/** A container with all mounts, and one of a pod that shares a path with it and writes to one of the machine. */
function unitFiles(name: string, hostPath: string): Record<string, string> {
  const container = (...lines: string[]) =>
    ["[Container]", `Image=${BUSYBOX}`, "Exec=sleep 9999", ...lines, ""].join("\n");
  const volumes = MOUNTS.map((mount) => `Volume=${mount}`);
  const settings = ["EnvironmentFile=app.env", "[X-Folder]", "Bind=./cache pin"];
  return {
    [`${name}.container`]: container(...volumes, ...settings),
    [`${name}.pod`]: "[Pod]\nVolume=./data:/data:ro\n",
    [`${name}-side.container`]: container(`Pod=${name}.pod`, `Volume=${hostPath}:/host`),
  };
}

it.runIf(hasRelease && canRunNetworkCluster)(
  "replaces nothing when the projects and folders of the last release are deployed again unchanged",
  { timeout: 900_000 * PATIENCE },
  async () => {
    const { cluster, released, update } = await startReleasedMachine();

    // The machine uses its paths in place, and another computer sends them.
    const places = ["local", "remote"].map((name) => {
      const project = shellProject(cluster, name, MODEL, FILES, { isRemote: name === "remote" });
      const hostPath = writeFolder(join(cluster.root, `${name}-host`), { seed: "host\n" });
      const files = { ...FILES, ...unitFiles(`${name}app`, hostPath) };
      return { project, folder: writeFolder(join(cluster.root, `${name}app`), files) };
    });

    /** Deploys everything. Returns what a second deployment would do, as the CLI prints it. */
    async function deployAll(flotilla: string): Promise<string[]> {
      const printed = [];
      for (const { project, folder } of places) {
        await project.ok(`${flotilla} compose up; ${flotilla} deploy --healthy=1s ${folder}`);
        printed.push(await project.ok(`${flotilla} compose up --dry-run 2>&1`));
        printed.push(await project.ok(`${flotilla} plan deploy ${folder} 2>&1`));
      }
      return printed;
    }

    /** Drops what each release words or aligns differently: advice, and the rows of paths in place. */
    const essence = (text: string): string =>
      text
        .replaceAll(/^ *(keep .* in place|mount ).*\n|^ +keep .*, in volume [^;\n]*\n|;.*/gm, "")
        .replaceAll(/ +/g, " ");

    const printed = await deployAll(released);
    const before = await deployedOn(cluster);
    expect(before.processes.filter((one) => !one.includes("-pod"))).toHaveLength(6);
    expect(printed.join()).toMatch(/used in place.*pinned on.*uploaded, unchanged/s);

    await update();
    expect((await deployAll("flotilla")).map(essence)).toEqual(printed.map(essence));
    expect(await deployedOn(cluster)).toEqual(before);
  },
);
