import { once } from "node:events";
import { chmodSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { DockerClient } from "./client.js";
import { dockerCompose } from "./compose.js";
import { PLUGIN } from "./compose-command.js";
import { graceMsOf } from "./time-limits.js";

const NEVER = 600_000;

/** Returns a client with these limits, of a Docker that answers with this handler. */
async function connect(limits, handler) {
  const socket = join(folderWith({ empty: "" }), "docker.sock");
  const server = createServer(handler).listen(socket);
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  return new DockerClient(socket, { readMs: NEVER, changeMs: NEVER, bulkMs: NEVER, ...limits });
}

it.each([
  ["readMs", "GET", "/info"],
  ["changeMs", "POST", "/containers/a/start"],
  ["bulkMs", "GET", "/images/sha256:1/get"],
])("gives up after %s without an answer to %s %s", async (limit, method, path) => {
  const docker = await connect({ [limit]: 50 }, () => undefined);
  await expect(docker.call(method, path)).rejects.toMatchObject({
    code: "docker-unreachable",
    message: `Docker has been silent for 0.05 s during ${method} ${path}`,
  });
});

it("fails a response that stalls after its first bytes", async () => {
  const docker = await connect({ bulkMs: 300 }, (_request, response) => response.write("part"));
  const archive = docker.stream("GET", "/images/a/get").then(text);
  await expect(archive).rejects.toThrow("silent");
});

it("gives a stop its container's grace period", async () => {
  const docker = await connect({ changeMs: 20 }, (_request, response) => {
    setTimeout(() => response.end(), 100);
  });
  for (const StopTimeout of [undefined, 600, -1, 2 ** 31]) {
    const graceMs = graceMsOf(dockerContainer("shop/db", { Config: { StopTimeout } }));
    await expect(docker.call("POST", "/containers/a/stop", { graceMs })).resolves.toBeUndefined();
  }
});

it.each([
  ["1.51", 200, ["/containers/a/json"], undefined],
  ["1.58", 200, ["/containers/a/json", "/v1.51/containers/a/json"], "02:00:00:00:00:01"],
  ["1.58", 400, ["/containers/a/json", "/v1.51/containers/a/json"], undefined],
])("asks API %s for a chosen MAC address, with status %i", async (version, status, paths, mac) => {
  const asked = [];
  const docker = await connect({}, ({ url }, response) => {
    asked.push(url);
    const isOlder = url.startsWith("/v1.51/");
    const body = isOlder
      ? { Config: { MacAddress: "02:00:00:00:00:01" }, HostConfig: {} }
      : { Config: {}, HostConfig: { Umask: 0o77 } };
    response.writeHead(isOlder ? status : 200, { "api-version": version });
    response.end(JSON.stringify(body));
  });
  const { Config, HostConfig } = await docker.container("a");
  expect([asked, Config.MacAddress, HostConfig.Umask]).toEqual([paths, mac, 0o77]);
});

it("kills a silent Compose with the programs that it has started", async () => {
  const directory = folderWith({ docker: "#!/bin/sh\nsleep 600 &\nwait\n" });
  chmodSync(join(directory, "docker"), 0o755);
  const docker = await connect({ bulkMs: 100 }, () => undefined);
  const options = { name: "shop", directory, files: [], envFiles: [], profiles: [] };
  const environment = { PATH: `${directory}:${process.env.PATH}` };
  await expect(
    dockerCompose({ docker, compose: PLUGIN }, options, environment, ["up"]),
  ).rejects.toThrow("silent for 0.1 s during docker compose up for project shop");
});
