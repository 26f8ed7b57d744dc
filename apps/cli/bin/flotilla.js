#!/usr/bin/env node
import { loadMain } from "../dist/load-main.js";

// Node warns at every TLS connection to an IP address.
process.noDeprecation = true;
const argv = process.argv.slice(2);
const main = await loadMain(argv, process.env);
process.exitCode = await main(argv, process.env);
