import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readDocker } from "./docker-engine.js";
import { allowDockerUsers } from "./users.js";

it("takes only a stopped Docker or a missing object for no answer", async () => {
  const folder = mkdtempSync(join(tmpdir(), "engine-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const socket = join(folder, "docker.sock");
  const read = (path: string) => readDocker(socket, path, new AbortController().signal);
  expect(await read("/200")).toBeUndefined();

  await using server = createServer(({ url }, response) => {
    if (url === "/crash") response.destroy();
    else response.writeHead(Number(url.slice(1))).end('{"message":"broken"}');
  }).listen(socket);
  await once(server, "listening");
  expect(await read("/200")).toEqual({ message: "broken" });
  expect(await read("/404")).toBeUndefined();
  await expect(read("/500")).rejects.toThrow("broken");
  await expect(read("/crash")).rejects.toThrow();
});

function allowWith(members: Record<string, object>) {
  const member = new Map(Object.entries(members).map(([id, value]) => [id, { value }]));
  const view = { listed: true, records: { member }, machines: new Map([["here", {}]]) };
  return allowDockerUsers({ view, machineId: "here" });
}

it("lets Docker's users deploy only while no other machine could run their units", () => {
  const alone = allowWith({ here: {}, former: { removed: true } });
  expect(alone("deploy")).toMatchObject({ role: "deploy" });
  for (const access of ["admin", "peer", "machine"])
    expect(() => alone(access)).toThrow("role deploy");
  expect(() => allowWith({ here: {}, down: {} })("read")).toThrow("other machines");
});
