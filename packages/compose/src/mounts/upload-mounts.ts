import { posix } from "node:path";
import { SECRET_BYTES_MAX } from "@flotilla/internal";
import type { PlanInputs } from "./binds.js";
import type { RequestedMount } from "./inputs.js";
import { absolute, fromDirectory } from "./local-paths.js";
import type { DeployedUpload } from "./overridden-upload.js";
import type { MountForm, PlannedMount } from "./planned-mount.js";
import type { BindPlan } from "./types.js";
import type { Upload } from "./uploads.js";

/** The service whose mount is planned. */
export interface UploadContext extends PlanInputs {
  readonly service: string;
  /** The targets of all its mounts. */
  readonly targets: readonly string[];
  /** Its unit is written as by the first converter. */
  readonly isLegacy: boolean;
}

/**
 * Reads a local path whose content travels with the unit. A small read-only file becomes a config
 * file. Anything else becomes an archive that is unpacked before each start, because config files
 * cannot be written or executed, or hide a directory.
 */
export async function planUpload(
  context: UploadContext,
  plan: BindPlan,
  { target, readOnly }: RequestedMount,
  report: Upload["report"],
): Promise<Pick<PlannedMount, "form" | "files" | "upload">> {
  const { application, options, uploads, service, targets, isLegacy } = context;
  const { source } = plan;
  const facts = await options.files.inspect(source);
  const isExact = !isLegacy && options.files.archive !== undefined;
  const keepsWrites = isExact && !readOnly;
  const shown = isLegacy ? fromDirectory(application.directory, source) : plan.shown;
  if (facts?.kind === "other" || (facts === undefined && !isExact)) {
    return { form: undefined, files: [] };
  }

  // Other mounts hide these, as a volume does that is mounted on node_modules.
  const skip = targets
    .map((other) => posix.relative(target, other))
    .filter((inner) => inner !== "" && !/^\.\.(\/|$)/.test(inner));
  const content = { skip, create: plan.content.create };
  const upload = { source, shown, storedPath: plan.storedPath ?? shown, content, report };
  const mounted = { source, target: absolute(target), readOnly };

  const isSmallFile = facts?.kind === "file" && facts.size <= SECRET_BYTES_MAX;
  if (isSmallFile && !keepsWrites && !facts.executable) {
    const file = await uploads.storeFile(upload);
    const { uid, gid, mode } = (isExact && facts.attributes) || {};
    const owner = mode !== undefined && { uid: `${uid}`, gid: `${gid}`, mode: mode.toString(8) };
    return {
      form: { type: "file", name: file.name, ...owner },
      files: [file],
      upload: { ...mounted, storedAs: file.name },
    };
  }

  const configs = application.deployed.get(service)?.configs ?? [];
  if (facts === undefined && (await uploads.differsFromDeployed(upload, configs))) {
    report({ code: "missing-upload", path: shown });
  }

  const reusable = options.recreates?.(service) ? [] : configs;
  const { names, files } = await (isExact
    ? uploads.storeExact(upload, reusable)
    : uploads.storePlain(upload));
  return {
    form: { type: "archive", parts: names, number: targets.indexOf(target), keepsWrites },
    files,
    upload: { ...mounted, storedAs: names[0] ?? "" },
  };
}

/** Returns the form that an upload has in the deployed unit, without reading its path. */
export function deployedForm(
  { targets, isLegacy }: UploadContext,
  upload: DeployedUpload,
  { target, readOnly }: RequestedMount,
): MountForm {
  if ("file" in upload) {
    const { name, uid, gid, mode } = upload.file;
    return { type: "file", name, uid, gid, mode };
  }
  const keepsWrites = !isLegacy && !readOnly;
  return { type: "archive", parts: upload.parts, number: targets.indexOf(target), keepsWrites };
}
