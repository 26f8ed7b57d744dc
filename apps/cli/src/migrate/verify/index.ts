// Records what services do before a move, and compares that with what they do afterwards. The content
// of volumes is compared earlier, by `VolumeTransfer`, because services change it once they start.

export { differingAddresses } from "./addresses.js";
export { unchangedAnswers } from "./answers.js";
export { type Baseline, recordBaseline } from "./baseline.js";
export { parseSiteUrl, recordUrls } from "./urls.js";
export { verifyMove } from "./verify-move.js";
