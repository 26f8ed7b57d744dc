// A browser cannot stream a request's body while it reads the response, as `exec` needs. So the page
// opens a WebSocket, and the server makes the `exec` request for it.
//
// The page sends JSON: a ShellRequest, and then ShellInput. The server sends the response's body as
// binary messages, or one ShellRefusal as JSON. Closing the socket ends the command.
import type { ExecInput, PostExec } from "@flotilla/client";

/** The path of the WebSocket. */
export const SHELL_PATH = "/ui/shell";

/** The largest message that the page may send, in bytes. */
export const SHELL_MESSAGE_BYTES_MAX: number = 64 * 1024;

/** The page's first message. It has the token, so that no URL and no log has it. */
export interface ShellRequest {
  readonly token: string;
  readonly unit: string;
  readonly command: PostExec;
}

/** Input for the command, or the number of bytes of the response that the page has processed. */
export type ShellInput = ExecInput | { readonly type: "processed"; readonly bytes: number };

/** The reason why the command was not started, or why its input was refused. */
export interface ShellRefusal {
  /** As in HTTP. */
  readonly status: number;
  readonly message: string;
  readonly hint?: string | undefined;
}
