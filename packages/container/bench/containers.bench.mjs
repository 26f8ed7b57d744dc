// Time from asking for a container until `true` has exited in it and everything is removed again,
// against `podman run --rm` on the same image. The two alternate, so that both see the same load.
// Also measures the CPU share of a busy container with a quota of 50%.
//
//   npx turbo build && npm run bench:containers      ROUNDS=50 for more rounds; OCI=runc
//
// Needs root and the Debian packages podman, crun and busybox-static. It uses no network.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { createRuntime } from "@flotilla/container";

const ROUNDS = Number(process.env.ROUNDS ?? 20);
const WARM_UP = 2;
const TARGET = 0.3;
const IMAGE = "localhost/flotilla-bench";

const run = promisify(execFile);
const directory = await mkdtemp(join(tmpdir(), "flotilla-bench-"));
const layer = join(directory, "layer");
const runtime = await createRuntime({
  directory: join(directory, "runtime"),
  oci: process.env.OCI ?? "auto",
});

/** Podman with its own storage, and the same container runtime. */
function podman(...args) {
  const options = [
    ...["--root", join(directory, "podman"), "--runroot", join(directory, "run")],
    ...["--tmpdir", join(directory, "tmp"), "--runtime", runtime.oci],
    ...["--cgroup-manager=cgroupfs", "--events-backend=none"],
  ];
  const env = { ...process.env, CONTAINERS_CONF: join(directory, "containers.conf") };
  // The mount namespace takes podman's mounts with it. crun refuses cgroup v1 beside v2.
  const hide = runtime.cgroups === "hybrid" ? "umount /sys/fs/cgroup/unified; " : "";
  return run("unshare", ["-m", "sh", "-c", `${hide}exec podman "$@"`, "sh", ...options, ...args], {
    env,
  });
}

async function prepareImage() {
  await mkdir(join(layer, "bin"), { recursive: true });
  const script =
    "cp /bin/busybox bin; ln -s busybox bin/true; ln -s busybox bin/sh; tar -cf ../layer.tar .";
  await run("sh", ["-ec", script], { cwd: layer });
  // Podman's default limits are above what some machines allow.
  await writeFile(
    join(directory, "containers.conf"),
    '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n',
  );
  await podman("import", join(directory, "layer.tar"), IMAGE);
}

async function inContainer(network, argv, limits, use) {
  const scratch = join(directory, "container");
  const root = { layers: [layer], upper: join(scratch, "upper"), work: join(scratch, "work") };
  const sandbox = await runtime.create({ id: "bench.service", notify: false, ...limits });
  try {
    const container = { root, network };
    const running = await sandbox.exec({ path: argv[0], argv, environment: {}, container });
    const failure = await running.executed;
    if (failure) throw new Error(failure.message);
    return await use(running, sandbox);
  } finally {
    await sandbox.delete();
    await rm(scratch, { recursive: true });
  }
}

/** Wall time, and the CPU time that the whole machine used meanwhile, in milliseconds. */
async function timed(start) {
  const busyMs = async () => {
    const [, user, nice, system] = (await readFile("/proc/stat", "utf8")).split(/\s+/).map(Number);
    return 10 * (user + nice + system);
  };
  const [cpu, began] = [await busyMs(), performance.now()];
  await start();
  return { wall: performance.now() - began, cpu: (await busyMs()) - cpu };
}

async function compare(network) {
  const starts = {
    flotilla: () =>
      inContainer(network, ["true"], {}, async ({ exited }) => {
        const exit = await exited;
        if (exit.code !== 0) throw new Error(`true ended with ${JSON.stringify(exit)}`);
      }),
    podman: () => podman("run", "--rm", "--pull=never", `--network=${network}`, IMAGE, "/bin/true"),
  };
  const results = { flotilla: [], podman: [] };
  for (let round = 0; round < WARM_UP + ROUNDS; round++) {
    for (const [name, start] of Object.entries(starts)) results[name].push(await timed(start));
  }
  const [ours, theirs] = Object.entries(results).map(([name, all]) => {
    const counted = all.slice(WARM_UP);
    const wall = counted.map((one) => one.wall).sort((a, b) => a - b)[ROUNDS >> 1];
    const cpu = counted.reduce((sum, one) => sum + one.cpu, 0) / ROUNDS;
    console.log(
      `network ${network}, ${name}: median ${wall.toFixed(0)} ms, mean machine CPU ${cpu.toFixed(0)} ms`,
    );
    return wall;
  });
  console.log(
    `network ${network}: ${(ours / theirs).toFixed(2)}x podman's time (target ${TARGET}x)`,
  );
}

async function measureQuota() {
  const busy = ["sh", "-c", "while :; do :; done"];
  const share = await inContainer("none", busy, { cpuQuotaPercent: 50 }, async (_, sandbox) => {
    const [before, began] = [await sandbox.stats(), performance.now()];
    await delay(4000);
    return ((await sandbox.stats()).cpuUsec - before.cpuUsec) / 1000 / (performance.now() - began);
  });
  console.log(`a busy container with a quota of 50% used ${share.toFixed(2)} cores`);
}

try {
  console.log(`${runtime.oci}, cgroups ${runtime.cgroups}, ${ROUNDS} rounds`);
  await prepareImage();
  await compare("none");
  await compare("host");
  await measureQuota();
} finally {
  await runtime[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}
