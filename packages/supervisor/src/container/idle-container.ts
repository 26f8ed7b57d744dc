import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { abortable } from "@flotilla/internal";
import type { ContainerSection } from "@flotilla/units";
import { SupervisorError } from "../errors.js";
import { WrittenFiles } from "../preparation/files.js";
import type { Prepared } from "../preparation/hook.js";
import type { ContainerSpec } from "../runtime.js";
import type { UnitContext, UnitDefinition } from "../unit.js";
import { dataMounts } from "./container-process.js";
import { containerSpec, withReplacements } from "./container-spec.js";
import { visibleFiles } from "./private-credentials.js";

/** The container runtime checks that the command exists. This one does in every image. */
const NO_COMMAND = "/proc/self/exe";

/**
 * Mounts a stopped unit's container as a start would, without running its command, and passes its
 * idle first process to `work`. A start of the unit waits until `work` has settled.
 */
export async function withIdleContainer<T>(
  definition: UnitDefinition,
  { preparer, runtime }: Pick<UnitContext, "preparer" | "runtime">,
  signal: AbortSignal,
  work: (pid: number) => Promise<T>,
): Promise<T> {
  const { model, content } = definition;
  const ignore = (): void => {};
  const preparation = preparer.begin({
    model,
    content,
    isAdopted: false,
    filesOnly: true,
    log: ignore,
    onProgress: ignore,
  });
  try {
    const container = await idleSpec(definition, await abortable(preparation.result, signal));
    const sandbox = await runtime.create({ id: `idle-${randomUUID()}.scope`, notify: false });
    try {
      const idle = await sandbox.exec({
        path: NO_COMMAND,
        argv: [NO_COMMAND],
        environment: {},
        container,
        createOnly: true,
      });
      const failure = await abortable(idle.executed, signal);
      if (failure) throw new Error(`cannot mount the container: ${failure.message}`);
      return await work(idle.pid);
    } finally {
      await sandbox.delete();
    }
  } finally {
    preparation.release();
  }
}

async function idleSpec(
  { model, settings }: UnitDefinition,
  prepared: Prepared,
): Promise<ContainerSpec> {
  const { image } = prepared;
  const files = prepared.files && visibleFiles(prepared.files, model.container);
  if (model.container === undefined || image === undefined || image.engineImage !== undefined) {
    throw new SupervisorError("unsupported", `${model.name.name} has no container of its own`);
  }
  const written =
    files && (await WrittenFiles.write(files, settings, { owner: undefined, isAdopted: false }));
  const mounts = [...dataMounts(model.container, prepared), ...(written?.containerMounts ?? [])];
  const section = withoutProcess(model.container);
  const { pod: _, ...spec } = containerSpec(model.name, section, image, mounts, undefined);
  return {
    ...withReplacements(spec, prepared.replacements),
    network: "none",
    ...(section.shares && { userNamespace: "host" }),
  };
}

/**
 * A tmpfs, and a host path that only ExecStartPre= creates, become empty and read-only: whatever
 * was written there would be lost.
 */
function withoutProcess(container: ContainerSection): ContainerSection {
  const binds = container.binds.filter(({ source }) => existsSync(source));
  const absent = [...container.binds.filter((one) => !binds.includes(one)), ...container.tmpfs];
  return {
    ...container,
    // The idle process is root's, and must not take the files from the container's user.
    binds: binds.map((bind) => ({ ...bind, chown: false })),
    devices: [],
    sysctls: {},
    init: false,
    readOnlyTmpfs: false,
    tmpfs: absent.map(({ destination }) => ({ destination, options: ["ro"] })),
  };
}
