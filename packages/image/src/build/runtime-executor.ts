import { randomBytes } from "node:crypto";
import { addAbortListener } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type {
  ContainerMount,
  ContainerSpec,
  ProcessExit,
  ResourceLimits,
  Runtime,
  Sandbox,
} from "@flotilla/runtime-api";
import { ImageError } from "../errors.js";
import type { BuildNetwork, RunExecutor, RunRequest } from "./executor.js";

/** Options of {@link createRuntimeExecutor}. */
export interface RuntimeExecutorOptions {
  /** Limits of each RUN step. Default: none. */
  readonly limits?: ResourceLimits | undefined;
  /** A step fails if it cannot have a user namespace. By default it then runs without one. */
  readonly requiresUserNamespace?: boolean | undefined;
  /** An existing directory on tmpfs, for secrets while their step runs. Default: `/dev/shm`. */
  readonly secretsDirectory?: string | undefined;
}

function networkOf(network: BuildNetwork): Pick<ContainerSpec, "network" | "dns"> {
  if (typeof network === "string") return { network };
  const { namespacePath, address, dnsServers: servers } = network;
  return { network: { namespacePath, address }, dns: { servers } };
}

async function execute(
  sandbox: Sandbox,
  request: RunRequest,
  mounts: readonly ContainerMount[],
  { requiresUserNamespace }: RuntimeExecutorOptions,
): Promise<ProcessExit> {
  const { root, argv, environment, workingDirectory, network, signal } = request;
  const [user, group] = request.user.split(":");
  sandbox.onOutput = ({ stream, data }) => request.onOutput(stream, data);
  const kill = () => void sandbox.signalAll("SIGKILL").catch(() => {});
  signal?.throwIfAborted();
  const child = await sandbox.exec({
    path: argv[0]!,
    argv,
    environment,
    workingDirectory,
    umask: 0o022,
    ...(user ? { user } : {}),
    ...(group ? { group } : {}),
    // Dockerfiles call sudo and su after USER, which need set-user-ID programs to work.
    container: {
      root,
      ...networkOf(network),
      mounts,
      ...(requiresUserNamespace && { userNamespace: "private" }),
      hostname: "build",
      noNewPrivileges: false,
      rawSockets: true,
    },
  });
  using _abort = signal && addAbortListener(signal, kill);
  signal?.throwIfAborted();
  const failure = await child.executed;
  signal?.throwIfAborted();
  if (failure !== undefined) {
    throw new ImageError("build-failed", `cannot start ${argv[0]}: ${failure.message}`);
  }
  const exit = await child.exited;
  signal?.throwIfAborted();
  if (!(exit.type === "exited" && exit.code === 0) && (await sandbox.oomKilled())) {
    throw new ImageError("build-failed", "the command ran out of memory and was killed");
  }
  return exit;
}

/**
 * Runs each RUN step in a container of a runtime, such as `createRuntime` of `@flotilla/container`
 * returns. Steps get the user namespace, capabilities and system call filter of any container.
 */
export function createRuntimeExecutor(
  runtime: Pick<Runtime, "create">,
  options: RuntimeExecutorOptions = {},
): RunExecutor {
  return {
    async run(request) {
      let secrets: string | undefined;
      let sandbox: Sandbox | undefined;
      try {
        const mounts: ContainerMount[] = [];
        for (const mount of request.mounts) {
          if (mount.kind !== "secret") {
            mounts.push(mount);
            continue;
          }
          secrets ??= await mkdtemp(
            join(options.secretsDirectory ?? "/dev/shm", "flotilla-build-"),
          );
          const { data, ...placement } = mount;
          const source = join(secrets, String(mounts.length));
          await writeFile(source, data, { mode: 0o600 });
          mounts.push({ ...placement, source });
        }
        const id = `build-${randomBytes(8).toString("hex")}`;
        sandbox = await runtime.create({ ...options.limits, id, notify: false });
        return await execute(sandbox, request, mounts, options);
      } finally {
        if (secrets !== undefined) await rm(secrets, { recursive: true, force: true });
        await sandbox?.delete();
      }
    },
  };
}
