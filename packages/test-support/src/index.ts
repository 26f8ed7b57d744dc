export { type DockerOptions, type DockerResult, dockerUnavailable, TestDocker } from "./docker.js";
export { DOCKER_ROOT, type EngineKind, engineKinds, TestEngine } from "./engines.js";
export { canCreateNetworks, type TestHost, TestNetwork } from "./namespaces.js";
export { freePorts, isFree } from "./ports.js";
export { isAlive } from "./processes.js";
export { PATIENCE, type WaitOptions, waitFor } from "./wait-for.js";
