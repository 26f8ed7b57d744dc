import type { PreparationHook, PreparationRequest, Prepared } from "@flotilla/supervisor";
import { parseUnitFile } from "@flotilla/units";
import { readUploadCommand } from "@flotilla/units/internal";
import { isConfined } from "../../../state/capabilities/confined.js";
import { checkUploadArchive } from "./upload-archive.js";

const confine = async ({ content }: PreparationRequest): Promise<Prepared> =>
  isConfined(content) ? { requiresUserNamespace: true } : {};

/**
 * Confines a unit on its machine. It must run after the hook that provides config files. Uploads are
 * checked in every unit, because a limited caller can replace those of a unit that an admin deployed.
 */
export const confinementHook: PreparationHook = {
  name: "confinement",
  applies: ({ container, pod }) => (container ?? pod) !== undefined,
  adopt: confine,
  async prepare(request) {
    const { content, model, files, filesOnly, signal } = request;
    const { execStartPre = [], execStopPost = [] } = model.service ?? {};
    if (filesOnly || execStartPre.length + execStopPost.length === 0) return confine(request);
    for (const { section, value } of parseUnitFile(content).assignments) {
      const names = (section === "Service" && readUploadCommand(value)) || [];
      const parts = names.map((name) => files?.credentials?.[name] ?? new Uint8Array());
      if (parts.length > 0) await checkUploadArchive(Buffer.concat(parts), signal);
    }
    return confine(request);
  },
};
