// The orchestrator's command line.
import { readFile } from "node:fs/promises";
import { watchService } from "@flotilla/discovery";
import { connect } from "@flotilla/kv-client";
import { readJob } from "@flotilla/scheduler";
import { CLIENT_URLS } from "./cluster.js";

const [verb, name, file] = process.argv.slice(2);
await using kv = connect({ endpoints: Object.values(CLIENT_URLS) });

if (verb === "submit" && name && file) {
  const text = await readFile(file, "utf8");
  const { job, diagnostics } = readJob(name, text);
  for (const { severity, message } of diagnostics) console.error(`${severity}: ${message}`);
  if (job) await kv.put(`cluster/units/${name}`, text);
  else process.exitCode = 1;
} else if (verb === "remove" && name) {
  await kv.delete(`cluster/units/${name}`);
} else if (verb === "watch" && name) {
  for await (const { endpoints } of watchService(kv, name)) {
    const addresses = endpoints.map(({ id, host, port }) => `${id} at ${host}:${port}`);
    console.log(addresses.sort().join(", ") || "no endpoints");
  }
} else {
  console.error("usage: node client.js submit UNIT FILE | remove UNIT | watch SERVICE");
  process.exitCode = 2;
}
