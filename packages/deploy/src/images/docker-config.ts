/** The user's Docker configuration. The bundle includes these without the registry client. */

import { dockerConfigPath } from "@flotilla/image/internal/registry";
import { dockerCredentials } from "@flotilla/image/registry";

export { dockerConfigPath, dockerCredentials };
