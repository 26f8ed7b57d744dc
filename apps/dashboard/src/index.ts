export { serveDashboard } from "./server/serve.js";
export { serveShell } from "./server/shell.js";
export type { ExecCall, OpenExec } from "./server/shell-relay.js";
