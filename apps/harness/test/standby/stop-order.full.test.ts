import { waitFor } from "@flotilla/test-support";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canRunStandby, SLOWLY, settled } from "./support.js";

const shell = (script: string, more: object) => ({
  image: BUSYBOX,
  init: true,
  command: ["sh", "-c", script],
  volumes: ["uploads:/uploads"],
  ...more,
});
/** The worker's last job needs the site at its end. Earlier requests would delay the site's own stop. */
const JOB = "sleep 8; timeout 10 wget -qO- http://web:8080/ || echo down";
const SERVICES = {
  web: shell("mkdir -p /www; echo ok >/www/index.html; exec httpd -f -p 8080 -h /www", {
    "x-flotilla": { ingress: { host: "shop.example.com", port: 8080, tls: "off" } },
  }),
  worker: shell(
    `finish() { (${JOB}) >>/uploads/answers; exit; }; trap finish TERM; sleep 9999 & wait`,
    {
      stop_grace_period: "2m",
    },
  ),
};

describe.runIf(canRunStandby)(
  "a site serves until its worker has stopped",
  { timeout: 600_000 },
  () => {
    let cluster: NetworkCluster;
    let project: ReturnType<typeof shellProject>;
    let count = 0;

    /** Starts a project on n2, and returns the name of its volume. */
    async function up(policy = {}): Promise<string> {
      const name = `p${++count}`;
      project = shellProject(cluster, name, {
        services: SERVICES,
        volumes: { uploads: { "x-flotilla": policy } },
      });
      await project.ok(
        "flotilla machine cordon n1; flotilla compose up -d; flotilla machine uncordon n1",
      );
      return `${name}_uploads`;
    }
    const answers = () =>
      untilRunIn(cluster.api, `p${count}-worker@1`, "cat /uploads/answers", SLOWLY);

    /** Turns off the standby on n2 of a volume on n1. */
    async function removesStandby(volume: string): Promise<void> {
      const snapshotsOnN2 = async () => {
        const n2 = cluster.machines[1];
        const groups = `${n2.data}/volumes/.pool/snapshots`;
        const snapshots = ["-type", "d", "-path", `*/standby/${volume}/*`];
        const found = await n2.exec("find", groups, "-maxdepth", "3", ...snapshots);
        expect(found.code, found.stderr).toBe(0);
        return found.stdout;
      };
      await waitFor("a snapshot on n2", async () => (await snapshotsOnN2()) !== "", SLOWLY);
      await project.ok("flotilla compose exec -T web sh -c 'echo kept >/uploads/row'");
      const tool = shell("true", { profiles: ["tools"], depends_on: Object.keys(SERVICES) });
      project.write({ services: { ...SERVICES, tool }, volumes: { uploads: {} } });
      expect(await project.run("flotilla compose run --rm -T tool")).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(`${volume} loses its standby`),
      });
      const { code, stdout, stderr } = await project.run(
        "flotilla compose up -d --accept unprotected-data",
      );
      expect(code, stdout + stderr).toBe(0);
      expect(stdout).toMatch(new RegExp(`standby +${volume} +removed`));
      const isGone = async () => {
        const copies = (await cluster.api.volumes.list()).filter(({ name }) => name === volume);
        expect(copies).toMatchObject([{ state: "ready", machineName: "n1" }]);
        expect(copies[0].standby).toBeUndefined();
        expect(await snapshotsOnN2()).toBe("");
        return true;
      };
      await waitFor("the standby to be deleted", isGone, SLOWLY);
      const script = "cat /uploads/row; wget -qO- http://web:8080/";
      expect(await project.ok(`flotilla compose exec -T worker sh -c '${script}'`)).toBe(
        "kept\nok\n",
      );
    }

    beforeAll(async () => {
      cluster = await startNetworkCluster({ machines: 2, workers: 1 });
      await cluster.loadBusybox();
    }, 600_000);
    afterEach(() => project.ok("flotilla compose down -v -t 1"), 300_000);
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("in a move", async () => {
      await cluster.ok("volume", "move", await up(), "n1");
      expect(await answers()).toBe("ok\n");
    });

    it("in a shutdown", async () => {
      await up();
      await cluster.machines[1].restartDaemon("SIGTERM");
      expect(await answers()).toBe("ok\n");
    });

    it("in a shutdown that hands its volume to the standby, which an up then removes", async () => {
      const volume = await up({ standby: true });
      await settled(cluster, volume);
      await cluster.machines[1].restartDaemon("SIGTERM");
      expect(await answers()).toBe("ok\n");
      const { primary, standby } = await settled(cluster, volume);
      expect([primary.name, standby.failovers ?? []]).toEqual(["n1", []]);
      await removesStandby(volume);
    });
  },
);
