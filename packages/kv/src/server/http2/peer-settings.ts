import type { Buffer } from "node:buffer";
import {
  ConnectionError,
  ErrorCode,
  FRAME_BYTES,
  FRAME_BYTES_MAX,
  Setting,
  WINDOW_BYTES,
  WINDOW_BYTES_MAX,
} from "./protocol.js";

const ENTRY_BYTES = 6;
/** Maximum entries per SETTINGS frame, far more than there are settings. */
const ENTRIES_MAX = 32;

/** The client's settings (RFC 9113 §6.5.2) that matter to a server without push. */
export class PeerSettings {
  /** Initial flow-control window of a stream. */
  windowBytes: number = WINDOW_BYTES;
  /** Maximum frame size. */
  frameBytes: number = FRAME_BYTES;

  /** @throws ConnectionError */
  read(bytes: Buffer, start: number, end: number): void {
    const length = end - start;
    if (length % ENTRY_BYTES !== 0) {
      throw new ConnectionError(
        ErrorCode.FrameSizeError,
        `invalid SETTINGS length: ${length} bytes`,
      );
    }
    if (length > ENTRIES_MAX * ENTRY_BYTES) {
      throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too many settings at once");
    }
    for (let at = start; at < end; at += ENTRY_BYTES) {
      this.#set(bytes.readUInt16BE(at), bytes.readUInt32BE(at + 2));
    }
  }

  #set(setting: number, value: number): void {
    if (setting === Setting.EnablePush && value > 1) {
      throw new ConnectionError(ErrorCode.ProtocolError, `invalid ENABLE_PUSH value ${value}`);
    } else if (setting === Setting.InitialWindowSize) {
      if (value > WINDOW_BYTES_MAX) {
        throw new ConnectionError(
          ErrorCode.FlowControlError,
          `invalid initial window size ${value}`,
        );
      }
      this.windowBytes = value;
    } else if (setting === Setting.MaxFrameSize) {
      if (value < FRAME_BYTES || value > FRAME_BYTES_MAX) {
        throw new ConnectionError(ErrorCode.ProtocolError, `invalid maximum frame size ${value}`);
      }
      this.frameBytes = value;
    }
  }
}
