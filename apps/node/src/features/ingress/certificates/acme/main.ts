// The thread that `runTask` starts.
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { parentPort, workerData } from "node:worker_threads";
import { performTask } from "./protocol.js";
import type { AcmeTask } from "./task.js";

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);
parentPort?.postMessage(await performTask(workerData as AcmeTask));
