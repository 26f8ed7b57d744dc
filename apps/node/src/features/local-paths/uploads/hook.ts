import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { PreparationHook, PreparationRequest } from "@flotilla/supervisor";
import { parseUnitFile } from "@flotilla/units";
import { readUploadCommand } from "@flotilla/units/internal";
import { ONE_OFF_LABEL } from "../../../state/runs/launch.js";
import type { FeatureContext } from "../../feature.js";
import { UPLOADS_DIRECTORY } from "../../projects/index.js";
import { type NextUpload, UploadCopy } from "./upload-copy.js";
import type { UploadWatch } from "./watch.js";

/** Finds the label of a writable upload in the command that unpacks it. */
const LABEL = /\/%n\.([\w.-]+) %d\//;

/**
 * Merges each new version of a writable upload into the copy that the container has written to. It must run
 * after the hook that checks the archives.
 */
export function uploadsHook(
  { log, watch }: Pick<FeatureContext, "log"> & { readonly watch?: UploadWatch },
  root: string = UPLOADS_DIRECTORY,
): PreparationHook {
  const copiesOf = new Map<string, UploadCopy[]>();

  async function provide(request: PreparationRequest, isStopped: boolean): Promise<undefined> {
    const { name: unit, signal } = request;
    const uploads = writableUploads(request, root);
    if (uploads.size > 0) copiesOf.set(unit, [...uploads.keys()]);
    if (uploads.size > 0) watch?.suspend(unit);

    for (const [copy, upload] of uploads) {
      if (isStopped && (await copy.isWritten(signal))) {
        await copy.update(upload);
        continue;
      }
      // A full disk must not keep the container from starting.
      await copy.remember(upload).catch((error: unknown) => {
        log.warn({ unit, reason: messageOf(error) }, "cannot keep the archive of an upload");
      });
    }
    // `compose run` takes the writes of a one-off container back to the local path.
    const isOneOff = ONE_OFF_LABEL in (request.model.container?.labels ?? {});
    if (!isOneOff) watch?.watch(unit, [...uploads.keys()]);
  }

  return {
    name: "uploads",
    applies: ({ container }) => container?.binds.some(({ readOnly }) => !readOnly) ?? false,
    prepare: (request) => provide(request, true),
    adopt: (request) => provide(request, false),
    async release(unit) {
      const copies = copiesOf.get(unit) ?? [];
      copiesOf.delete(unit);
      await watch?.release(unit);
      for (const copy of copies) await copy.tidy();
    },
  };
}

function writableUploads(request: PreparationRequest, root: string): Map<UploadCopy, NextUpload> {
  const { name, content, model, files, filesOnly, signal } = request;
  const uploads = new Map<UploadCopy, NextUpload>();
  if (filesOnly || files?.credentials === undefined) return uploads;

  const environment = model.service?.environment ?? {};
  for (const { section, value } of parseUnitFile(content).assignments) {
    const label = section === "Service" ? LABEL.exec(value)?.[1] : undefined;
    const names = (label && readUploadCommand(value)) || [];
    if (names.length === 0) continue;
    const archive = Buffer.concat(names.flatMap((part) => files.credentials?.[part] ?? []));
    uploads.set(new UploadCopy(join(root, `${name}.${label}`)), { archive, environment, signal });
  }
  return uploads;
}
