import { ERROR_NUMBERS } from "@flotilla/units/internal";

/** The state that a service reports with STOPPING=1, READY=1 or RELOADING=1. */
export type NotifyState = "stopping" | "ready" | "reloading";

const STATES: readonly NotifyState[] = ["stopping", "ready", "reloading"];

/** A parsed sd_notify(3) datagram. */
export interface NotifyMessage {
  /** If several are set, the first in the order of `STATES`. */
  readonly state?: NotifyState;
  readonly status?: string;
  /** ERRNO=: an errno(3) number. */
  readonly errno?: number;
  readonly mainPid?: number;
  readonly extendTimeoutMs?: number;
  readonly watchdog?: "ping" | "trigger";
  readonly watchdogMs?: number;
  /** FDSTORE=1: how to store the attached descriptors. */
  readonly store?: { readonly name: string; readonly untilHungUp: boolean };
  /** FDSTOREREMOVE=1: the name of the descriptors to remove. */
  readonly unstore?: string;
  /** BARRIER=1: the sender waits until all earlier messages have been processed. */
  readonly barrier: boolean;
}

/** Longest STATUS= kept, in UTF-16 units. */
const STATUS_LENGTH_MAX = 4096;

/** The kernel's highest errno. */
const ERRNO_MAX = 4095;

/** Valid descriptor names. LISTEN_FDNAMES is colon-separated (sd_listen_fds_with_names(3)). */
const DESCRIPTOR_NAME = /^[ -9;-~]{0,255}$/;

/** Reads what the supervisor acts on; unknown and malformed assignments are ignored. */
export function parseNotify(message: Readonly<Record<string, string>>): NotifyMessage {
  const mainPid = wholeNumber(message["MAINPID"]);
  const extendUsec = wholeNumber(message["EXTEND_TIMEOUT_USEC"]);
  const watchdogUsec = wholeNumber(message["WATCHDOG_USEC"]);
  const status = message["STATUS"];
  const errno = errorNumber(message["ERRNO"]);
  const watchdog = message["WATCHDOG"];
  const given = message["FDNAME"];
  const name = given !== undefined && DESCRIPTOR_NAME.test(given) ? given : undefined;
  const state = STATES.find((one) => message[one.toUpperCase()] === "1");
  const removes = message["FDSTOREREMOVE"] === "1";
  return {
    ...(state !== undefined && { state }),
    ...(status !== undefined && { status: status.slice(0, STATUS_LENGTH_MAX) }),
    ...(errno !== undefined && { errno }),
    ...(mainPid !== undefined && mainPid > 1 && { mainPid }),
    ...(extendUsec !== undefined && { extendTimeoutMs: extendUsec / 1000 }),
    ...(watchdog === "1" && { watchdog: "ping" as const }),
    ...(watchdog === "trigger" && { watchdog: "trigger" as const }),
    ...(watchdogUsec !== undefined && watchdogUsec > 0 && { watchdogMs: watchdogUsec / 1000 }),
    ...(removes && name !== undefined && { unstore: name }),
    ...(!removes &&
      message["FDSTORE"] === "1" && {
        store: { name: name ?? "stored", untilHungUp: message["FDPOLL"] !== "0" },
      }),
    barrier: message["BARRIER"] === "1",
  };
}

function wholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** A number, or a name such as `ENOENT`. */
function errorNumber(text = ""): number | undefined {
  const number = ERROR_NUMBERS.get(text) ?? wholeNumber(text);
  return number !== undefined && number <= ERRNO_MAX ? number : undefined;
}
