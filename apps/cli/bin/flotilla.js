#!/usr/bin/env node
const { setDefaultAutoSelectFamilyAttemptTimeout } = require("node:net");
const { loadMain } = require("../dist/load-main.cjs");

/** Node's exit code for a program that waits for a promise that nothing can settle. */
const UNSETTLED = 13;

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);
// Node warns at every TLS connection to an IP address.
process.noDeprecation = true;
// All work is done by then. An explicit exit saves the time that Node takes to free its memory.
process.once("beforeExit", () => process.exit(process.exitCode ?? UNSETTLED));

async function run(argv) {
  const main = await loadMain(argv, process.env);
  process.exitCode = await main(argv, process.env);
}

void run(process.argv.slice(2));
