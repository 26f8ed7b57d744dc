import { existsSync } from "node:fs";
import { join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { engineKinds, TestEngine, TestNetwork, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { Site } from "../membership/machines.js";
import { run } from "../run.js";
import { busyboxContext, writeFiles } from "./support.js";

const kinds = (await checkContainerSupport()).available ? engineKinds() : [];
if (kinds.length === 0) it.skip("needs root, podman, runc and busybox-static", () => {});

const IMAGE = "Image=localhost/busybox:1";
const WEB = `[Container]
${IMAGE}
Exec=sh -c "cp /run/secrets/word /www/index.html; echo serving; exec httpd -f -h /www"
PublishPort=8080:80
Secret=word
Volume=www:/www
Memory=64m
[X-Health]
HTTP=80/
`;

it.each(kinds)("runs a container unit in %s", { timeout: 600_000 }, async (kind) => {
  await using network = await TestNetwork.create();
  const [host, client] = [await network.addHost("n1"), await network.addHost("client")];
  await using engine = await TestEngine.start(kind, host);
  await using site = new Site();
  const flags = [`--docker-engine=unix://${engine.socket}`, "--machine-ttl=600"];
  const n1 = site.add("n1", { prefix: host.enter, flags });
  await n1.init();
  const files = writeFiles(site.root, { word: "hush" });
  await n1.ok("image", "build", "-t", "localhost/busybox:1", busyboxContext(site.root));
  await n1.ok("secret", "set", "word", join(files, "word"));
  const launch = (name: string, content: string) =>
    n1.api.put(`${name}.service`, { content, desired: "launched" });
  const stateOf = async (unit: string) => (await n1.api.states()).find(({ name }) => name === unit);

  // The probe connects to the address that the engine chose.
  await launch("web", WEB);
  await waitFor("health", async () => (await stateOf("web.service"))?.health === "healthy");
  const curl = [...client.enter.slice(1), "curl", "-sS", "--noproxy", "*", `${host.ip}:8080`];
  expect(await run(client.enter[0], curl)).toMatchObject({ stdout: "hush" });
  expect(await n1.ok("logs", "web")).toContain("serving");
  const containers = await engine.containers();
  expect(containers).toEqual([expect.stringContaining(`flotilla-${n1.id.slice(0, 12)}-`)]);

  await launch("named", `[Container]\n${IMAGE}\nExec=true\nNetwork=shop\n`);
  expect((await n1.flotilla("explain", "named")).stdout).toContain(
    "needs flotilla.network=yes, found ports-only",
  );

  // A crash of the daemon.
  await n1.daemon!.kill();
  n1.start();
  await n1.printed(/node is up/);
  await waitFor("health", async () => (await stateOf("web.service"))?.health === "healthy");
  const inside = await n1.flotilla("exec", "web", "--", "sh", "-c", "hostname; exit 3");
  expect(inside).toMatchObject({ code: 3, stdout: "web\n" });
  expect(await engine.containers()).toEqual(containers);
  expect((await n1.flotilla("diff", "web")).stderr).toContain("runs in a Docker Engine");

  // A stop needs no engine.
  const { State } = (await engine.call("GET", `/containers/${containers[0]}/json`)) as {
    State: { Pid: number };
  };
  await engine.kill();
  expect((await n1.api.doctor()).findings).toContainEqual(
    expect.objectContaining({
      code: "docker-engine-unavailable",
      what: expect.stringContaining(`cannot reach the Docker Engine at ${engine.socket}`),
    }),
  );
  await n1.api.put("web.service", { desired: "inactive" });
  await waitFor("the container's exit", () => !existsSync(`/proc/${State.Pid}`));
  await engine.resume();
  await n1.stop();
  expect(await engine.containers()).toEqual([]);
});
