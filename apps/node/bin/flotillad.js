#!/usr/bin/env node
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { launch } from "../dist/launch.js";

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);
// Node tells of what its libraries do with an address in place of a host name at each start with TLS.
process.noDeprecation = true;
process.exit(await launch(process.argv.slice(2), process.env));
