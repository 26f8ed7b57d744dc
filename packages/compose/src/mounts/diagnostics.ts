import type { BindPlan } from "./types.js";

type Treatment = BindPlan["treatment"];

/** Something that the planner refuses or warns of. Each `path` is as it is shown to the user. */
export type MountProblem =
  | { readonly code: "unknown-treatment" | "unmounted-setting" }
  | {
      readonly code: "setting-not-followed";
      readonly path: string;
      readonly setting: Treatment;
      /** The path is a part of an enclosing directory's volume. */
      readonly isEnclosed: boolean;
    }
  | {
      readonly code:
        | "special-file"
        | "missing-path"
        | "missing-upload"
        | "file-becomes-directory"
        | "too-large"
        | "writes-not-shared"
        | "windows-path";
      readonly path: string;
    }
  | {
      readonly code: "hidden-from-enclosing-mount";
      readonly path: string;
      /** Undefined if the path is uploaded. */
      readonly volume: string | undefined;
      readonly enclosing: string;
      /** A service that mounts `enclosing`. */
      readonly viewer: string;
    }
  | { readonly code: "unreadable"; readonly cause: string }
  | { readonly code: "volumes-left"; readonly volumes: readonly string[] }
  /** No line of a unit can have the mount. */
  | { readonly code: "comma-in-file-mount" | "invalid-text" }
  | { readonly code: "foreign-docker-socket" | "static-devices" };

/** The input that has a problem. `index` is its position among the settings, or its service's mounts. */
export type Origin =
  | { readonly type: "setting"; readonly index: number }
  | { readonly type: "mount"; readonly service: string; readonly index: number };

/** A problem, and the input that has it. */
export type MountDiagnostic = MountProblem & { readonly origin: Origin };
