/** Lets `build` load the packer late, and without the rest of the package. */

import { sendBuild } from "@flotilla/deploy/internal";

export { sendBuild };
