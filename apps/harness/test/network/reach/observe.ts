// Records who answers each source at each target, under one engine.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import type { Side } from "../../../src/bench/docker/sides.js";
import { type Addresses, hostSockets, PROBE, SERVICES, targets } from "./plan.js";
import { SCRIPT, startSite, WAIT_SECONDS } from "./site.js";

/** The name of the server that has answered, or `nobody`, by `SOURCE > PLACE:PORT`. */
export type Answers = Record<string, string>;

export async function observe(side: Side): Promise<Answers> {
  await using site = await startSite(side);
  const { directory, server, outer, inner, docker, ask } = site;
  await docker("compose", "up", "-d");
  const addresses = await addressesOf(docker);
  server.start(["perl", SCRIPT, "serve", "host", ...hostSockets(addresses)]);
  const ofContainers = targets(addresses, true);
  writeFileSync(join(directory, "targets/targets"), ofContainers);
  // Flotilla refuses `build.extra_hosts`, without which a build has no such name under Docker either.
  const ofBuild = ofContainers.replaceAll("host.docker.internal", addresses.hostGateway);
  writeFileSync(join(directory, "build/targets"), ofBuild);

  const sockets = Object.values(addresses.containers).map((address) => `tcp/${address}/83`);
  sockets.push("tcp/127.0.0.1/9001", "tcp/127.0.0.1/9006");
  const listeners = sockets.map((socket) => `ready ${socket}\n`).join("");
  await waitFor("all servers", async () => !(await ask(server, listeners)).includes("nobody"));

  async function fromBuild(): Promise<string> {
    await docker("compose", "build", "build");
    return await docker("compose", "run", "--rm", "-T", "build", "perl", "-pe1", "/answers");
  }
  const fromContainer = (name: string) =>
    docker("exec", `reach-${name}-1`, ...PROBE, "ask", WAIT_SECONDS, "/targets/targets");
  const ofHosts = targets(addresses, false);
  const sources = {
    host: ask(server, ofHosts),
    "public-neighbour": ask(outer, ofHosts),
    "private-neighbour": ask(inner, ofHosts),
    build: fromBuild(),
    ...Object.fromEntries(SERVICES.map((name) => [name, fromContainer(name)])),
  };

  const answers: Answers = {};
  for (const [source, output] of Object.entries(await allOf(sources))) {
    for (const line of output.trim().split("\n")) {
      const [target, answer] = line.split(" ");
      answers[`${source} > ${target}`] = answer;
    }
  }
  return answers;
}

async function allOf(outputs: Record<string, Promise<string>>): Promise<Record<string, string>> {
  const entries = Object.entries(outputs).map(async ([name, output]) => [name, await output]);
  return Object.fromEntries(await Promise.all(entries));
}

async function addressesOf(docker: (...args: string[]) => Promise<string>): Promise<Addresses> {
  const inspected = JSON.parse(await docker("inspect", ...SERVICES.map((n) => `reach-${n}-1`)));
  const settings = inspected.map(({ NetworkSettings }) => NetworkSettings);
  const containers = SERVICES.map((name, i) => {
    const networks = settings[i].Networks;
    return [name, (networks["reach_front"] ?? Object.values(networks)[0]).IPAddress];
  });
  const hosts = await docker("exec", "reach-web-1", "perl", "-pe1", "/etc/hosts");
  const ports = settings[0].Ports["82/tcp"].map(({ HostPort }) => Number(HostPort));
  return {
    hostGateway: /^([\d.]+)\s.*host\.docker\.internal/m.exec(hosts)[1],
    chosenPort: Math.max(...ports),
    containers: Object.fromEntries(containers),
  };
}
