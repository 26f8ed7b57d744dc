export type { ExecCall, OpenExec } from "./server/exec-call.js";
export { serveDashboard } from "./server/serve.js";
export { serveShell } from "./server/shell.js";
