/** The user's Docker configuration. The bundle includes these without the registry client. */

import { dockerConfigPath, dockerCredentials } from "@flotilla/image/registry";

export { dockerConfigPath, dockerCredentials };
