#!/usr/bin/env node
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { setFlagsFromString } from "node:v8";

// Start-up would grow V8's young generation by 16 MB, which an idle daemon never gives back.
// The limit is not permanent, and --optimize-for-size, --no-opt and --no-sparkplug are not set: each
// saves at most a few more MB, and slows the store's writes by between 6% and 160%.
const START_UP_MS = 3_000;
setFlagsFromString("--semi-space-growth-factor=1");
// Most of a daemon's code runs too rarely to repay optimization. Optimizing later saves CPU time
// while units start. Only Node 20 has this flag.
if (process.versions.node.startsWith("20.")) setFlagsFromString("--interrupt-budget=1000000");
const { main } = await import("../dist/main.js");
setTimeout(() => setFlagsFromString("--semi-space-growth-factor=2"), START_UP_MS).unref();

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);
// Node tells of what its libraries do with an address in place of a host name at each start with TLS.
process.noDeprecation = true;
process.exit(await main(process.argv.slice(2), process.env));
