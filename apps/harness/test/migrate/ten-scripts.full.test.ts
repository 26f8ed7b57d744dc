import { readdirSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { asCron, startScriptServer } from "./script-server.js";
import type { Server } from "./server.js";
import { LONG, migrate, runningInDocker } from "./sides.js";
import { canRunSystemdServer } from "./systemd-server.js";

const SCRIPTS = readdirSync(join(import.meta.dirname, "nightly"));
/** Flotilla cannot pause a container. The script fails, and the plan names its lines. */
const UNSUPPORTED = "pause-and-mounts.sh";

/** Prints each result of a script. An archive has its entries and their content, without times. */
const DESCRIBE = `for file in $(ls); do
  echo "== $file"
  case $file in
    *.tar.gz) for entry in $(tar -tf $file | sort); do
      echo "$entry"; case $entry in */) ;; *) tar -xOf $file "$entry" ;; esac
    done ;;
    *.gz) zcat $file | sed -n l ;;
    *) cat $file ;;
  esac
done`;

const MARKERS = "shop/state shop/uploads wiki/pages metrics/series".split(" ");

/** Runs all scripts for both users. Each night has other rows, so a dump of an old copy differs. */
async function runNight(server: Server, night: string, engine: string) {
  await server.sh(`${engine} exec shop-db sh -c 'echo ${night} >/db/rows'`);
  const results: Record<string, string> = {};
  for (const user of ["root", "ann"]) {
    for (const script of SCRIPTS) {
      const { code, output } = await server.attempt(
        asCron(user, `rm -rf backups; mkdir backups; /opt/nightly/${script}`),
      );
      const files = await server.sh(`cd ~${user}/backups; ${DESCRIBE}`);
      results[`${script} as ${user}`] =
        code === 0 ? files.replaceAll(night, "TONIGHT") : `failed: ${output}`;
      const allRun = MARKERS.map((folder) => `test -e ${folder}/running`).join(" && ");
      await waitFor(
        `all containers after ${script}: ${output}`,
        async () => (await server.attempt(allRun)).code === 0,
      );
    }
  }
  return results;
}

it.runIf(canRunSystemdServer)(
  "nightly scripts give the same dumps and archives under Docker, after the move and after the way back",
  LONG,
  async () => {
    const server = await startScriptServer();
    const lines = SCRIPTS.map((script) => `0 3 * * * ann /opt/nightly/${script}\n`);
    await server.sh(`mkdir -p /etc/cron.d; echo '${lines.join("")}' >/etc/cron.d/nightly`);

    const underDocker = await runNight(server, "monday", "docker");
    expect(Object.values(underDocker).filter((one) => /^failed|^$/.test(one))).toEqual([]);
    expect(underDocker["dump-by-name.sh as ann"]).toContain("TONIGHT");
    expect(underDocker["stop-everything.sh as ann"]).not.toContain("running");

    const plan = await server.sh(migrate("from-docker", "shop", "wiki"));
    expect.soft(plan).toContain("the guard serves root and the group docker (now ann)");
    const named = plan.match(/(?<=\/opt\/nightly\/)[\w.-]+:\d+/g);
    expect.soft(named).toEqual([`${UNSUPPORTED}:6`, `${UNSUPPORTED}:9`]);
    const refused = expect.stringMatching(/^failed: .*pause/s);
    expect.soft(await runNight(server, "tuesday", "flotilla docker")).toEqual({
      ...underDocker,
      [`${UNSUPPORTED} as root`]: refused,
      [`${UNSUPPORTED} as ann`]: refused,
    });
    expect(await runningInDocker(server)).toEqual(["metrics-store-1"]);

    await server.sh(migrate("to-docker"));
    expect(await server.sh("ls /usr/bin | grep docker")).toBe("docker\ndocker-init");
    expect(await runNight(server, "wednesday", "docker")).toEqual(underDocker);
  },
);
