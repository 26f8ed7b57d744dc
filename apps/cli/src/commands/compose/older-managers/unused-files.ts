import {
  type Client,
  ClientError,
  type SecretKind as Kind,
  type SecretInfo,
} from "@flotilla/client";
import { isSharedUploadVolume, storedFilePrefix } from "@flotilla/compose/convert";

const KINDS = ["secret", "config"] as const;

/** Removes a project's files that no unit or rollback needs, and its key with the last of them. */
export async function removeUnusedFiles(api: Client, project: string): Promise<void> {
  const prefix = storedFilePrefix(project);
  const remove = (kind: Kind, { name }: Pick<SecretInfo, "name">): Promise<boolean> =>
    api.secrets.remove(kind, name).then(
      () => true,
      (error: unknown) => {
        if (!ClientError.is(error) || ![404, 409].includes(error.status ?? 0)) throw error;
        return error.status === 404;
      },
    );
  let hasKey = false;
  let isEmpty = true;
  for (const kind of KINDS) {
    for (const file of await api.secrets.list(kind)) {
      if (!file.name.startsWith(prefix)) continue;
      if (file.name === `${prefix}key`) hasKey = true;
      else if (file.units.length > 0 || file.retained) isEmpty = false;
      else if (!(await remove(kind, file))) isEmpty = false;
    }
  }
  if (!hasKey || !isEmpty) return;
  // The name of a shared upload's volume has a fingerprint too.
  const hasUpload = (await api.volumes.list()).some(
    ({ name, state }) => state !== "deleting" && isSharedUploadVolume(project, name),
  );
  if (!hasUpload) await remove("config", { name: `${prefix}key` });
}
