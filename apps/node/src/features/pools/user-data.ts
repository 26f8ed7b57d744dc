import { type GenerateOptions, generateUserData } from "@flotilla/cloud";
import { checkGenerateOptions } from "@flotilla/cloud/internal";
import { labelsOf, type Pool } from "./record-helpers.js";

type Settings = Pick<Pool, "metadata" | "sshKeys" | "archive">;

/** Returns the user data of one machine of a pool. */
export function userDataOf(name: string, pool: Settings, joinToken: string): string {
  return generateUserData({ ...optionsOf(name, pool), joinToken });
}

/** Throws if {@link userDataOf} would refuse these settings. */
export function checkUserData(name: string, pool: Settings): void {
  checkGenerateOptions(optionsOf(name, pool));
}

function optionsOf(name: string, pool: Settings): Omit<GenerateOptions, "joinToken"> {
  const { sshKeys, archive } = pool;
  const labels = Object.entries(labelsOf(name, pool)).map(([key, value]) => `${key}=${value}`);
  return {
    metadata: labels.join(),
    sshKeys,
    image: archive
      ? { type: "cloud-init", archiveUrl: archive.url, archiveSha256: archive.sha256 }
      : { type: "flotilla" },
  };
}
