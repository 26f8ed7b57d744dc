/**
 * Release 0.7.0 copies the settings of a project's declaration into `services` and `checkpointPolicy` of
 * the project's record. It takes a copy that differs for newer, and reads the declaration if there is none.
 *
 * Only an exact copy is deleted here. The leader moves any other into the declaration, as
 * projects/declaration/record-settings.ts describes.
 */
import { isDeepStrictEqual } from "node:util";
import { encodeRecord } from "../../state/records.js";
import { isSamePolicy, settingsOf, withoutRecordSettings } from "../projects/index.js";
import type { Migration } from "./migration.js";

export const projectSettings: Migration = {
  task: "delete the copies of projects' settings",
  async *changes(source) {
    for await (const { key, name, modRevision, value: project } of source.records("project")) {
      const next = withoutRecordSettings(project);
      if (next === project) continue;
      const declaration = await source.record("declaration", name);
      if (declaration?.value.createdAt !== project.createdAt) continue;

      const declared = settingsOf(declaration.value.applied);
      const { services = {}, checkpointPolicy } = project;
      const isCopy =
        isDeepStrictEqual(services, declared.services) &&
        isSamePolicy(checkpointPolicy, declared.checkpoints);
      if (!isCopy) continue;
      yield [
        { type: "put", key, modRevision, value: encodeRecord("project", next) },
        { type: "keep", key: declaration.key, modRevision: declaration.modRevision },
      ];
    }
  },
};
