// The server's cron jobs and systemd services, which the plan of a move and the doctor both read.
export { type JobFile, placeOf, readJobFiles } from "./job-files.js";
export { type DockerData, readsOldData } from "./old-data.js";
