import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { NOTES } from "./server.js";
import { changedByUp, LONG, migrate, notes } from "./sides.js";

const MAC = "02:00:00:00:00:29";
const API = "curl -sSf --unix-socket /var/run/docker.sock http://localhost";
/** The API of Docker 29.8, which has both `HostConfig.Umask` and `default-stop-timeout`. */
const API_MINOR = 56;

// An older engine ignores the umask, and gets the stop timeout from the file. It still has the MAC address.
it.runIf(canRunLightServer)("a move keeps the settings of Docker 29", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  const { ApiVersion } = JSON.parse(await server.sh(`${API}/version`));
  const isRecent = Number(ApiVersion.split(".")[1]) >= API_MINOR;
  if (isRecent) await server.configureDocker({ "default-stop-timeout": 120 });

  // It needs more than the usual 10 s to stop.
  const command = ["sh", "-c", "trap 'sleep 13; touch /data/clean; exit' TERM; sleep 1d & wait"];
  const grace = isRecent ? {} : { stop_grace_period: "2m" };
  const db = notes("db", { command, volumes: ["./data:/data"], ...grace });
  await server.dockerUp("shop", { services: { db } });
  server.write({
    "lone.json": {
      Image: NOTES,
      HostConfig: { NetworkMode: "own", Umask: 0o077, AutoRemove: true },
      NetworkingConfig: { EndpointsConfig: { own: { MacAddress: MAC } } },
    },
  });
  await server.sh(`docker network create own
    ${API}/containers/create?name=lone -H content-type:application/json -d @lone.json
    docker start lone`);
  const script = "grep Umask /proc/1/status; cat /sys/class/net/eth0/address";
  const observe = (docker: string) => server.sh(`${docker} exec lone sh -c '${script}'`);
  const expected = `Umask:\t${isRecent ? "0077" : "0022"}\n${MAC}`;
  expect(await observe("docker")).toBe(expected);

  await server.sh(`${migrate("from-docker", "shop", "lone")}; rm shop/data/clean`);
  expect(await observe("flotilla docker")).toBe(expected);
  expect(await changedByUp(server, "shop")).toEqual([]);

  await server.sh(`${migrate("to-docker")}; test -e shop/data/clean`);
  expect(await observe("docker")).toBe(expected);
});
