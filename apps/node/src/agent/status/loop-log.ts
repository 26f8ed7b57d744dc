import type { Logger } from "pino";
import * as v from "valibot";
import { readLedger, UnitLedger } from "../host/unit-ledger.js";

/** A crash loop that has not ended. */
export interface Loop {
  readonly launch: string;
  /** A run of this length ends it. */
  readonly settleMs: number;
}

const LoopSchema = v.object({ launch: v.string(), settleMs: v.number() });

/** Records the crash loops of this machine's units, which would otherwise look recovered after a reboot. */
export class LoopLog extends UnitLedger<Loop> {
  /** Reads the file of a data directory. */
  static async open(directory: string, log: Logger): Promise<LoopLog> {
    const place = { directory, name: "crash-loops", log };
    return new LoopLog(place, await readLedger(place, LoopSchema));
  }
}
