// Moves the data of volumes between Docker and Flotilla. Bind mounts stay where they are.
export { layerFiles } from "./layer-files.js";
export {
  type MeasuredVolume,
  measureAnonymousVolumes,
  planVolumes,
  type VolumeMove,
} from "./plan-volumes.js";
export { noRoomError, planSpace, type Space } from "./space.js";
export { VolumeTransfer } from "./transfer.js";
