import { constants } from "node:fs";
import { access } from "node:fs/promises";
import { basename } from "node:path";
import { ContainerError } from "../errors.js";
import { findProgram } from "../programs.js";

/** The supported OCI runtimes, in order of preference: crun starts in half of runc's time. */
const PROGRAMS = ["crun", "runc"] as const;

export type OciProgram = (typeof PROGRAMS)[number];

/** A container runtime that was found. */
export interface OciRuntime {
  readonly program: OciProgram;
  readonly path: string;
}

/**
 * Finds the wanted runtime. `auto` returns the first one installed, if any. Throws "no-oci-runtime"
 * if a given name or path is missing.
 */
export async function findOciRuntime(wanted: string): Promise<OciRuntime | undefined> {
  if (wanted === "none") return undefined;
  if (wanted.startsWith("/")) {
    if (!(await isExecutable(wanted))) throw missing(wanted, wanted);
    return { program: basename(wanted).includes("runc") ? "runc" : "crun", path: wanted };
  }
  const candidates = PROGRAMS.filter((program) => wanted === "auto" || wanted === program);
  for (const program of candidates) {
    const path = findProgram(program);
    if (path !== undefined) return { program, path };
  }
  if (wanted === "auto") return undefined;
  throw missing(wanted, "the system directories or on PATH");
}

function missing(wanted: string, where: string): ContainerError {
  return new ContainerError(
    "no-oci-runtime",
    `${wanted} was not found in ${where}; install the Debian package crun or runc`,
  );
}

function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
