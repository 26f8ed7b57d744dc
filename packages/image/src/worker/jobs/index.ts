import { completeParents } from "./complete-parents.js";
import { createLayer, listChanges } from "./create-layer.js";
import { extractArchive } from "./extract-archive.js";
import { readRootFile, removePaths } from "./files.js";
import { ingest } from "./ingest.js";
import { unpack } from "./unpack.js";

/** The work that runs on worker threads. Arguments and results are copied between threads. */
export interface Jobs {
  readonly completeParents: typeof completeParents;
  readonly createLayer: typeof createLayer;
  readonly extractArchive: typeof extractArchive;
  readonly ingest: typeof ingest;
  readonly listChanges: typeof listChanges;
  readonly readRootFile: typeof readRootFile;
  readonly removePaths: typeof removePaths;
  readonly unpack: typeof unpack;
}

/** The name of a job. */
export type JobName = keyof Jobs;

/** All jobs by name. */
export const jobs: Jobs = {
  completeParents,
  createLayer,
  extractArchive,
  ingest,
  listChanges,
  readRootFile,
  removePaths,
  unpack,
};
