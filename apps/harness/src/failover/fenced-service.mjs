// fenced-service.mjs FILE KEY ENDPOINT…: a service that proves its right to work with a fencing token.
//
// A key's version counts its puts, so each start takes a higher token than every start before it. What the
// service does (a line every 20 ms) carries the token, as the requests of a real service to a database would.
import { appendFileSync } from "node:fs";
import { json } from "node:stream/consumers";

// An import of node:http would load `fetch` too, through its WebSocket export.
const { request } = process.getBuiltinModule("node:http");

const [file, key, ...endpoints] = process.argv.slice(2);

async function takeToken(endpoint) {
  const name = Buffer.from(key).toString("base64");
  const operations = [
    { requestPut: { key: name, value: Buffer.from(String(process.pid)).toString("base64") } },
    { requestRange: { key: name } },
  ];
  // Loading `fetch` would take more CPU time than the rest of this program.
  const options = { method: "POST", agent: false, signal: AbortSignal.timeout(1_000) };
  const { responses } = await new Promise((resolve, reject) => {
    request(`${endpoint}/v3/kv/txn`, options, (response) => json(response).then(resolve, reject))
      .on("error", reject)
      .end(JSON.stringify({ success: operations }));
  });
  const pair = responses[1].response_range ?? responses[1].responseRange;
  return pair.kvs[0].version;
}

/** From whichever member answers first; after a minute without any, systemd's rule: fail, and be started anew. */
async function firstToken() {
  const deadline = Date.now() + 60_000;
  for (let i = 0; Date.now() < deadline; i++) {
    try {
      return await takeToken(endpoints[i % endpoints.length]);
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
  console.error(`no member of the store gave a token: ${endpoints.join(" ")}`);
  process.exit(1);
}

const token = await firstToken();
const work = () => appendFileSync(file, `${token} ${process.pid} ${Date.now()}\n`);
work();
setInterval(work, 20);
console.log(`fenced by token ${token}`);
