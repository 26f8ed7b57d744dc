import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { publish, REGISTRY, startRegistry } from "../dashboard/registry.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, canRunNetworkCluster, runOn, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";

const IMAGE = `${REGISTRY}/web:stable`;
const COMPOSE = `name: shop\nservices:\n  web: { image: "${IMAGE}", command: sleep 9999, init: true }\n`;

it.runIf(canRunNetworkCluster)(
  "reconnects and reports the result if the server loses power during compose update",
  async () => {
    const flags = ["--machine-ttl=10", `--insecure-registries=${REGISTRY}`];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
    const [server] = cluster.machines;
    const registry = await startRegistry(cluster);
    onTestFinished(() => void registry.kill());
    await publish(cluster, IMAGE, 1);
    const folder = writeFiles(cluster.root, { "compose.yaml": COMPOSE });
    await cluster.ok("compose", "-f", join(folder, "compose.yaml"), "up");

    // The server then waits for the registry, and the command for the server.
    process.kill(registry.pid, "SIGSTOP");
    const [command, ...cli] = [...cluster.client.enter, process.execPath, FLOTILLA];
    const options = { env: cluster.remoteEnv(), timeoutMs: 150_000 };
    const update = run(command, [...cli, "compose", "-p", "shop", "update"], options);
    await waitFor("a request to the registry", async () => {
      const { stdout } = await runOn(server.host, "ss", "-Htn", "sport = :5000");
      return /^ESTAB\s+[1-9]/m.test(stdout);
    });
    await server.powerOff();
    await registry.kill();
    await server.powerOn();

    // Only the rebooted server can know that the registry is gone.
    const { code, stderr } = await update;
    expect(stderr).toContain("cannot update web");
    expect(code).toBe(1);
  },
);

it.runIf(canRunNetworkCluster)(
  "gives compose run all its input, output and its exit code if its manager loses power",
  { timeout: 400_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 3 }));
    await cluster.loadBusybox();
    const [manager, , worker] = cluster.machines;
    const web = { image: BUSYBOX, "x-flotilla": { machine: worker.host.name } };
    const model = JSON.stringify({ name: "shop", services: { web } });
    const file = join(writeFiles(cluster.root, { "compose.yaml": model }), "compose.yaml");

    const endpoints = cluster.machines.map(({ addresses }) => addresses.api).join(",");
    const { token } = await cluster.api.createToken({ name: "laptop", role: "deploy" });
    const access = ["--endpoint", endpoints, "--ca-file", manager.tls.caFile, "--token", token];
    const [command, ...cli] = [...cluster.client.enter, process.execPath, FLOTILLA, ...access];
    const script = ["sh", "-c", "cat; exit 7"];
    const child = spawn(command, [...cli, "compose", "-f", file, "run", "--rm", "web", ...script]);
    onTestFinished(() => void child.kill("SIGKILL"));
    const closed = once(child, "close");
    const output = { stdout: "", stderr: "" };
    for (const name of ["stdout", "stderr"])
      child[name].on("data", (data) => (output[name] += data));

    child.stdin.write("before\n");
    await waitFor("the first line", async () => output.stdout !== "");
    await manager.powerOff();
    child.stdin.end("after\n");
    const [code] = await closed;
    expect({ code, stdout: output.stdout }, output.stderr).toEqual({
      code: 7,
      stdout: "before\nafter\n",
    });
  },
);
