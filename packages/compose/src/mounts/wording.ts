import type { MountProblem } from "./diagnostics.js";
import type { BindPlan } from "./types.js";

/** The words in which one kind of application is configured and deployed. */
export interface MountTerms {
  /** The key that chooses treatments. */
  readonly settingsKey: string;
  /** Returns the text that gives a path a treatment. It follows the word "set". */
  readonly setting: (path: string, treatment: BindPlan["treatment"]) => string;
  /** The command that deploys, without the program's name. */
  readonly deploy: string;
  /** The place that relative paths start from. */
  readonly directory: string;
}

/** A problem as it is printed. An error keeps the application from being deployed. */
export interface WordedProblem {
  readonly severity: "error" | "warning";
  readonly message: string;
  readonly hint?: string | undefined;
}

/** Words a problem for the user of one kind of application. */
export function wordProblem(problem: MountProblem, terms: MountTerms): WordedProblem {
  switch (problem.code) {
    case "unknown-treatment":
      return error("expected upload, pin, host or in-place");
    case "unmounted-setting":
      return error("no service mounts this path", `write it relative to ${terms.directory}`);
    case "setting-not-followed": {
      const { path, setting, isEnclosed } = problem;
      const condition = isEnclosed
        ? "the directory that contains it has the same setting"
        : `${terms.deploy} runs on a machine that can run all containers that mount it`;
      return warning(`${terms.settingsKey} cannot make ${path} ${setting} unless ${condition}`);
    }
    case "special-file": {
      const hint = `to mount the machine's own, set ${terms.setting(problem.path, "host")}`;
      return error(`${problem.path} is neither a file nor a directory`, hint);
    }
    case "missing-path":
      return error(`${problem.path} does not exist`);
    case "missing-upload": {
      const hint = `put its files back, or create ${problem.path} as an empty directory to deploy that`;
      return error(`${problem.path} does not exist, but the service has its files now`, hint);
    }
    case "file-becomes-directory":
      return warning(`${problem.path} does not exist, so it is mounted as an empty directory`);
    case "too-large": {
      const hint = `copy it into the image, or set ${terms.setting(problem.path, "pin")}`;
      return error(`cannot upload ${problem.path}: it exceeds 8 MiB after compression`, hint);
    }
    case "writes-not-shared": {
      const fact = `each container has its own copy of ${problem.path}, and sees no other's writes`;
      return warning(`${fact}; to share it, set ${terms.setting(problem.path, "pin")}`);
    }
    case "windows-path":
      return error(`no machine has the path ${problem.path}`, "give the machine's absolute path");
    case "hidden-from-enclosing-mount": {
      const { path, volume, enclosing, viewer } = problem;
      const place = volume === undefined ? "uploaded" : `in volume ${volume}`;
      return warning(`${path} is ${place}, so ${viewer} sees another copy of it in ${enclosing}`);
    }
    case "unreadable":
      return error(`cannot read it: ${problem.cause}`);
    case "volumes-left": {
      // The deployment may yet be refused, and these volumes may have the only copy of their data.
      const names = problem.volumes.join(", ");
      return warning(`it will no longer see what was written to ${names}; that data is kept`);
    }
    case "comma-in-file-mount":
      return error("a comma is not supported here");
    case "invalid-text":
      return error("the value contains a NUL character or invalid Unicode");
    case "foreign-docker-socket":
      return warning(
        "the machine must run Docker with its socket at this path; mount /var/run/docker.sock to see Flotilla's containers",
      );
    case "static-devices":
      return warning(
        "unlike in Docker, a device that is plugged in later appears only if it is in an existing subdirectory of /dev; restart the service to add others",
      );
  }
}

function error(message: string, hint?: string): WordedProblem {
  return { severity: "error", message, hint };
}

function warning(message: string): WordedProblem {
  return { severity: "warning", message };
}
