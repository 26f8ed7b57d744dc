import type { ExecCommand } from "@flotilla/units";
import type { ProcessExit, SentDescriptor } from "../runtime.js";
import type { ActiveState, ServiceResult, ServiceSubState } from "../types.js";
import type { ServiceSettings } from "./service-settings.js";
import type { StartLimit } from "./start-limit.js";

/**
 * What a service's machine is told and what it asks for. The machine is synchronous and without
 * I/O: whoever drives it runs the actions in order and reports back with events.
 */

/** The process that is the service, or the one command run beside it (Exec*Pre, Post, Reload, Stop; forking's start). */
export type ProcessRole = "main" | "control";

export type ExecSection =
  | "ExecCondition"
  | "ExecStartPre"
  | "ExecStart"
  | "ExecStartPost"
  | "ExecReload"
  | "ExecStop"
  | "ExecStopPost";

/** `state`: the limit of the present state, RuntimeMaxSec= and RestartSec= included. */
export type TimerName = "state" | "watchdog";

export type ServiceEvent =
  | { readonly type: "start" }
  /** `restarts`: it is the first half of a restart. */
  | { readonly type: "stop"; readonly restarts?: boolean }
  | { readonly type: "reload" }
  | { readonly type: "reset-failed" }
  /** Its file was loaded anew. */
  | { readonly type: "redefined"; readonly service: ServiceSettings; readonly limit: StartLimit }
  /** The machine was restored from an image: it goes on. */
  | { readonly type: "resume" }
  /** A hook's progress, while `preparing`. */
  | { readonly type: "progress"; readonly text: string }
  /** The answer to `prepare`. The image of a container may have changed the settings. */
  | { readonly type: "prepared"; readonly service: ServiceSettings }
  | { readonly type: "prepare-failed"; readonly message: string }
  /** Notify=healthy: the container's health check has succeeded. */
  | { readonly type: "healthy" }
  /** The answer to `spawn`: it runs (exec may still fail, which comes as an exit with 200–243). */
  | { readonly type: "spawned"; readonly role: ProcessRole; readonly pid: number }
  /** The answer to `spawn`: nothing runs. */
  | { readonly type: "spawn-failed"; readonly role: ProcessRole; readonly message: string }
  /** `address` is present if the runtime chose one for the container. */
  | { readonly type: "executed"; readonly pid: number; readonly address?: string }
  | {
      readonly type: "exited";
      readonly pid: number;
      readonly exit: ProcessExit;
      /** Other processes of the unit are left. */
      readonly populated: boolean;
      /** The other process that PIDFile= names by now. */
      readonly successor?: number | undefined;
    }
  /** No process of the unit is left. */
  | { readonly type: "empty" }
  /** The kernel killed some process of the unit for want of memory; told before that process's end. */
  /** `isNew`: it is a kill that has not been reported before. */
  | { readonly type: "oom-killed"; readonly isNew?: boolean }
  /** The answer to `find-main`: 0 when there is no telling. */
  | { readonly type: "main-found"; readonly pid: number }
  | {
      readonly type: "notify";
      readonly message: Readonly<Record<string, string>>;
      readonly pid: number;
      /** What came along; whoever posts it closes what is not stored. */
      readonly descriptors?: readonly SentDescriptor[] | undefined;
    }
  /** BusName= of a dbus service has got an owner, or lost it. */
  | { readonly type: "bus-name"; readonly owned: boolean }
  | { readonly type: "timer"; readonly timer: TimerName };

/** What is known of a service at one moment. */
export interface ServiceSnapshot {
  readonly active: ActiveState;
  readonly sub: ServiceSubState;
  readonly result: ServiceResult;
  readonly mainPid: number;
  readonly controlPid: number;
  readonly statusText: string;
  /** 0 where the service told of no error. */
  readonly statusErrno: number;
  readonly exit: ProcessExit | undefined;
  readonly restarts: number;
  readonly stateChangedAt: number;
  /** In `dead` or `failed`: `auto-restart` follows at once. */
  readonly willRestart: boolean;
  readonly reloadResult: ServiceResult;
  /** Since then it has not been started. */
  readonly startLimitHit: boolean;
}

/** Answer with `spawned` or `spawn-failed` before anything else. */
export interface SpawnAction {
  readonly type: "spawn";
  readonly role: ProcessRole;
  readonly section: ExecSection;
  readonly command: ExecCommand;
  /** Which spawn of the activation it is: asked for twice, the same process is meant. */
  readonly number: number;
}

export type ServiceAction =
  | SpawnAction
  /** Run the hooks in the background. `release`, or another `prepare`, cancels them. */
  | { readonly type: "prepare" }
  /** Send `signals` in turn to the `pids`, or to every process of the unit when undefined. */
  | {
      readonly type: "kill";
      readonly pids: readonly number[] | undefined;
      readonly signals: readonly string[];
    }
  /** Arm, re-arm or (undefined) clear. */
  | { readonly type: "timer"; readonly timer: TimerName; readonly ms: number | undefined }
  /** A forking service's parent has exited: find the daemon by PIDFile= or by being alone. */
  | {
      readonly type: "find-main";
      readonly pidFile: string | undefined;
      /** The file may be written yet: look until it names the daemon, or no process is left. */
      readonly waits: boolean;
    }
  /** MAINPID= named a process that was not spawned as such: report its end as `exited`. */
  | { readonly type: "watch-main"; readonly pid: number }
  /** Keep descriptors for the next process. */
  | {
      readonly type: "store";
      readonly descriptors: readonly SentDescriptor[];
      readonly name: string;
      readonly untilHungUp: boolean;
    }
  /** Close the stored ones of this name. */
  | { readonly type: "unstore"; readonly name: string }
  /** Remove the sandbox and what is left in it; `restarts`: Restart= starts the service again. */
  | { readonly type: "release"; readonly restarts: boolean }
  /** RestartSec= is over. */
  | { readonly type: "restart" }
  | { readonly type: "log"; readonly message: string; readonly priority?: number }
  | {
      readonly type: "changed";
      readonly snapshot: ServiceSnapshot;
      /** False for a change of STATUS= or of the main pid alone. */
      readonly stateChanged: boolean;
    };

const ACTIVE: Readonly<Record<ServiceSubState, ActiveState>> = {
  dead: "inactive",
  preparing: "activating",
  condition: "activating",
  "start-pre": "activating",
  start: "activating",
  "start-post": "activating",
  running: "active",
  exited: "active",
  reload: "reloading",
  stop: "deactivating",
  "stop-watchdog": "deactivating",
  "stop-sigterm": "deactivating",
  "stop-sigkill": "deactivating",
  "stop-post": "deactivating",
  "final-watchdog": "deactivating",
  "final-sigterm": "deactivating",
  "final-sigkill": "deactivating",
  failed: "failed",
  "auto-restart": "activating",
};

/** systemd's ActiveState of a service's SubState. */
export function activeState(sub: ServiceSubState): ActiveState {
  return ACTIVE[sub];
}
