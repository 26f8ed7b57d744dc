export {
  type ConnectOptions,
  type ContextOptions,
  connectWithContext,
  connectWithCredential,
} from "./connect.js";
export type { Environment } from "./contexts-file.js";
