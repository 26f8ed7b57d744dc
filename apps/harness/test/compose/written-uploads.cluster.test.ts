import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { shellProject } from "./project.js";

const inside = (script: string) => `flotilla compose exec -T web sh -c '${script}'`;
const [WEB, READER] = ["album-web@1.service", "album-reader@1.service"];

it.runIf(canRunNetworkCluster)(
  "keeps a site with its writes to an upload in a drain and an update, and moves one that only reads",
  { timeout: 300_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 2 });
    const { api, machines } = cluster;
    const [n1, n2] = machines;
    await cluster.loadBusybox();
    const service = (volume: string, order: string) => ({
      image: BUSYBOX,
      command: "sleep 1000",
      stop_signal: "SIGKILL",
      volumes: [volume],
      healthcheck: { test: "true", start_period: "5m", start_interval: "200ms" },
      deploy: { update_config: { monitor: "0s", order } },
    });
    const services = {
      web: service("./html:/www", "start-first"),
      reader: service("./conf:/etc/app", "stop-first"),
    };
    const app = shellProject(
      cluster,
      "album",
      { services, "x-flotilla": { binds: { "./html": "upload", "./conf": "upload" } } },
      { "html/index.html": "1", "conf/app.conf": "1" },
      { isRemote: true },
    );
    const runsOn = (unit: string, { id }) =>
      waitFor(`${unit} to run`, async () => {
        const { target, states } = await api.unit(unit);
        return target === id && states.some((one) => one.machine === id && one.mainPid > 0);
      });
    await api.setAvailability(n1.id, { availability: "cordoned" });
    await app.ok("flotilla compose up");
    await api.setAvailability(n1.id, { availability: "active" });

    // The drain most likely begins before the next periodic look.
    await app.ok(inside("printf p >/www/photo"));
    const { stderr } = await cluster.flotilla("drain", "n2");
    expect(stderr).toContain(`${WEB} stays: it has written to an upload on n2`);
    await runsOn(READER, n1);
    await runsOn(WEB, n2);

    const names = new Set<string>();
    const poll = setInterval(async () => {
      for (const { name } of await api.units().catch(() => [])) names.add(name);
    }, 100);
    await app
      .ok("printf 2 >html/index.html; flotilla compose up")
      .finally(() => clearInterval(poll));
    expect([...names].filter((name) => /web@\d/.test(name))).toEqual([WEB]);
    expect(await app.ok(inside("cat /www/index.html /www/photo"))).toBe("2p");

    // Follow the drain's hint.
    await expect(api.volumes.moveUnit(WEB, { machine: "n1" })).rejects.toThrow("does not copy");
    const [, directory] = /copy (\S+) from n2/.exec(stderr);
    const [move] = /flotilla volume move --force --unit \S+ n1/.exec(stderr);
    const archive = `${cluster.root}/upload.tar`;
    await app.ok("flotilla compose stop web");
    expect(await n2.exec("sh", "-ec", `tar -cPf ${archive} ${directory}`)).toMatchObject({
      code: 0,
    });
    expect(await n1.exec("tar", "-xpPf", archive)).toMatchObject({ code: 0 });
    await app.ok(`${move}; flotilla compose start web`);
    await runsOn(WEB, n1);
    expect(await app.ok(inside("cat /www/index.html /www/photo"))).toBe("2p");
  },
);
