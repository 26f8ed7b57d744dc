import { realpathSync } from "node:fs";
import { expect, it } from "vitest";
import { asCron, startScriptServer } from "../migrate/script-server.js";
import { LONG, migrate } from "../migrate/sides.js";
import { canRunSystemdServer } from "../migrate/systemd-server.js";
import { hasRelease, releasedBuild } from "./release.js";

it.runIf(hasRelease && canRunSystemdServer)(
  "takes over the guard that the last release has written",
  LONG,
  async () => {
    const release = realpathSync(await releasedBuild());
    const server = await startScriptServer([release]);
    await server.sh(`${release}/bin/flotilla migrate from-docker --yes shop wiki`);
    const dump = "cd /srv/shop; docker compose exec -T web cat /files/photo";
    expect(await server.sh(dump)).toBe("photo");
    expect(await server.fails(asCron("ann", dump))).toContain("cannot be reached");

    const findings = async () =>
      JSON.parse((await server.attempt("flotilla doctor -o json")).output);
    const isMissing = ({ code }) => code === "docker-guard-missing";
    const { hint } = (await findings()).find(isMissing);
    await server.sh(`${/run (.*)/.exec(hint)[1]} --yes`);
    expect((await findings()).filter(isMissing)).toEqual([]);
    expect(await server.sh(asCron("ann", dump))).toBe("photo");
    expect(await server.sh(asCron("ann", "docker exec wiki-app-1 cat /files/page"))).toBe("page");

    await server.sh(migrate("to-docker"));
    expect(await server.sh("find /usr/bin /usr/local/lib -name '*docker*' | sort | xargs")).toBe(
      "/usr/bin/docker /usr/bin/docker-init",
    );
  },
);
