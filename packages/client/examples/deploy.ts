import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { connectWithContext, connectWithCredential } from "@flotilla/client/context";

async function deploy(file: string): Promise<void> {
  const credential = process.env["DEPLOY_CONTEXT"];
  const cluster =
    credential === undefined ? connectWithContext(process.env) : connectWithCredential(credential);

  const name = basename(file);
  const rollout = await cluster.putRollout(name, { content: await readFile(file, "utf8") });
  // Rejects with the code rollout-failed if the new version is unhealthy and was rolled back.
  const signal = AbortSignal.timeout(600_000);
  const { phase } = await cluster.waitForRollout(rollout, { signal });
  console.log(`${name}: ${phase}`);
}

const [file] = process.argv.slice(2);
if (file) await deploy(file);
else console.log("usage: node deploy.js web@.service");
