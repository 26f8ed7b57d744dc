import { sampleOf } from "@flotilla/test-support/campaign";
import { describe, expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { observeMove } from "./observed-move.js";
import { DIRECTIONS, dockerState, LONG, migrate, notes, runningNotes } from "./sides.js";
import { startSmallProjects } from "./small-projects.js";
import { siteAt, Writers } from "./writers.js";

const STEPS = ["copy", "copy-changes", "start"];
const MIB = 2 ** 20;
const NO_SPACE = /no space left|not enough disk space|disk is full/i;

const fillDisk = (leftBytes: number) =>
  `fallocate -l $(($(df -B1 --output=avail /srv | tail -1) - ${leftBytes})) /srv/filler`;
const FILL_COMPLETELY = `${fillDisk(MIB)}; head -c 64M /dev/zero >>/srv/filler || :`;

describe.runIf(canRunLightServer)("a full disk", LONG, () => {
  it("is refused in the plan", async () => {
    const server = untilFinished(await LightServer.start());
    const { expectMoved } = await startSmallProjects(server);
    await server.sh(
      "docker exec shop-web-1 sh -c 'yes | dd of=/named/large bs=1M count=200 iflag=fullblock conv=fsync'",
    );

    await server.sh(fillDisk(150 * MIB));
    expect(await server.fails(migrate("from-docker"))).toMatch(NO_SPACE);
    await expectMoved("to-docker");

    await server.sh(`rm filler; ${migrate("from-docker")}; ${fillDisk(150 * MIB)}`);
    expect(await server.fails(migrate("to-docker"))).toMatch(NO_SPACE);
    await expectMoved("from-docker");
  });

  it.each(sampleOf(STEPS, 0))("loses nothing in the step %s", async (step) => {
    const server = untilFinished(await LightServer.start());
    const { overlaps, expectMoved } = await startSmallProjects(server);

    for (const direction of DIRECTIONS) {
      // The last copy to Docker makes no request, so the disk fills up in the step before it.
      const fillAt = direction === "to-docker" && step === "copy-changes" ? "create" : step;
      let isFull = false;
      const { code, output } = await observeMove(server, direction, async (point) => {
        if (isFull || point.step !== fillAt) return;
        isFull = true;
        await server.sh(FILL_COMPLETELY);
      });
      expect(isFull, output).toBe(true);
      overlaps.expectNone();
      await server.sh("rm filler");

      // flotillad releases its reserve on a full disk, which may be enough to finish.
      if (code !== 0) {
        expect(output).toMatch(NO_SPACE);
        await server.sh(migrate(direction));
      }
      await expectMoved(direction);
    }
  });
});

describe.runIf(canRunLightServer)("a failed verification", LONG, () => {
  it("is reported on the way back, also if Docker's old containers are gone", async () => {
    const server = untilFinished(await LightServer.start());
    const command = ["sh", "-c", "mkdir -p /site; httpd -p 81 -h /site; exec serve shop"];
    // Each engine chooses another port for the second entry.
    const web = notes("shop", { command, ports: ["8002:81", "80"] });
    await server.dockerUp("shop", { services: { web } });
    await server.sh(`${migrate("from-docker")}
      FLOTILLA_GUARD=off docker compose -p shop down --volumes
      flotilla compose -p shop exec -T web touch /site/index.html`);

    const output = await server.fails(migrate("to-docker"));

    expect(output.match(/^(?!.*Verifying).*before the move.*$/gm), output).toEqual([
      expect.stringMatching(/8002.*status 200 before the move, and status 404 now/),
    ]);
  });

  // Each fault comes from a file that only the layer of Docker's container has.
  const faults = [
    {
      fault: "a container is unhealthy",
      keys: { healthcheck: { test: "test -e /site/index.html", interval: "2s", retries: 5 } },
      report: /health/,
    },
    {
      fault: "a port answers differently",
      keys: { ports: ["8001:80", "8002:81"] },
      report: /8002.*404/,
    },
    {
      fault: "a port of the host's network answers differently",
      keys: { network_mode: "host", ports: [] },
      report: /:81.*404/,
      port: 80,
    },
  ];

  it.each(sampleOf(faults, 0))(
    "returns to Docker with the new writes if $fault",
    async ({ keys, report, port = 8001 }) => {
      const server = untilFinished(await LightServer.start());
      const start =
        "echo start | tee -a /data/starts >>/named/starts; mkdir -p /site; httpd -p 81 -h /site";
      const web = notes("shop", {
        command: ["sh", "-c", `${start}; exec serve shop`],
        environment: { STORES: "/data /named" },
        volumes: ["named:/named"],
        ports: ["8001:80"],
        ...keys,
      });
      await server.dockerUp("shop", { services: { web }, volumes: { named: {} } });
      const writers = untilFinished(new Writers(server, [siteAt(server, "shop", port)]));
      await writers.untilServed();
      await server.sh(
        "cd shop; docker compose exec web touch /site/index.html; docker compose up --wait",
      );
      const before = await dockerState(server);

      const output = await server.fails(migrate("from-docker"));

      expect(output).toContain("/site");
      expect(output).toMatch(report);
      expect(await dockerState(server)).toBe(before);
      await writers.expectNoLoss();
      expect(runningNotes(server)).toEqual(["shop"]);
      // The second of the three starts was Flotilla's.
      const starts = await server.sh(
        "docker exec shop-web-1 grep -c start /data/starts /named/starts",
      );
      expect(starts).toBe("/data/starts:3\n/named/starts:3");
    },
  );
});
