/**
 * Release 0.7.0 copies the settings of a project's declaration into `services` and `checkpointPolicy` of
 * the project's record. It takes a copy that differs for newer, and reads the declaration if there is none.
 *
 * Only an exact copy is deleted here. The leader moves any other into the declaration, as
 * projects/import describes.
 */
import { isDeepStrictEqual } from "node:util";
import { encodeRecord } from "../../state/records.js";
import { isSamePolicy, oldFieldsOf, settingsOf, withoutOldFields } from "../projects/index.js";
import type { Migration } from "./migration.js";

export const projectSettings: Migration = {
  task: "delete the copies of projects' settings",
  async *changes(source) {
    for await (const { key, name, modRevision, value: project } of source.records("project")) {
      const { services, checkpointPolicy } = oldFieldsOf(project);
      if (services === undefined && checkpointPolicy === undefined) continue;
      const declaration = await source.record("declaration", name);
      if (declaration?.value.createdAt !== project.createdAt) continue;

      const declared = settingsOf(declaration.value.applied);
      const isCopy =
        isDeepStrictEqual(services ?? {}, declared.services) &&
        isSamePolicy(checkpointPolicy, declared.checkpoints);
      if (!isCopy) continue;
      const next = withoutOldFields(project, "services", "checkpointPolicy");
      yield [
        { type: "put", key, modRevision, value: encodeRecord("project", next) },
        { type: "keep", key: declaration.key, modRevision: declaration.modRevision },
      ];
    }
  },
};
