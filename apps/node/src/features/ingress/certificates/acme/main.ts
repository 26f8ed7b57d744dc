// The thread that `orderCertificate` starts. An uncaught error becomes the order's failure.
import { Agent } from "node:https";
import { parentPort, workerData } from "node:worker_threads";
import acme from "acme-client";
import type { AcmeOrder } from "./order.js";

const { directory, email, ca, accountKey, host, key } = workerData as AcmeOrder;

Object.assign(acme.axios.defaults, {
  timeout: 20_000,
  ...(ca !== undefined && { httpsAgent: new Agent({ ca }) }),
});
// The controller retries with backoff. The library's own retries hide the cause of a network error.
acme.axios.interceptors.request.clear();
acme.axios.interceptors.response.clear();

const client = new acme.Client({
  directoryUrl: directory,
  accountKey,
  backoffAttempts: 15,
  backoffMin: 250,
  backoffMax: 10_000,
});
// For an existing account this becomes an update, which CAs may refuse without a `contact` field.
await client.createAccount({
  termsOfServiceAgreed: true,
  contact: email === undefined ? [] : [`mailto:${email}`],
});
// A common name has at most 64 bytes, and CAs read only the alternative names.
const [, csr] = await acme.crypto.createCsr({ altNames: [host] }, key);
const chain = await client.auto({
  csr,
  challengePriority: ["http-01"],
  // Every proxy answers all challenges of this account, so there is nothing to publish or verify.
  skipChallengeVerification: true,
  challengeCreateFn: async () => undefined,
  challengeRemoveFn: async () => undefined,
});
parentPort?.postMessage(chain);
