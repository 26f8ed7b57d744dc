#!/usr/bin/env node
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { loadMain } from "../dist/load-main.js";

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);
// Node warns at every TLS connection to an IP address.
process.noDeprecation = true;
const argv = process.argv.slice(2);
const main = await loadMain(argv, process.env);
process.exitCode = await main(argv, process.env);
