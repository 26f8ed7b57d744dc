export { type FoundSignatures, findSignatures, type SignatureSource } from "./find.js";
export {
  fingerprintOf,
  generateKeyPair,
  isEncryptedKey,
  type KeyPair,
  readPrivateKey,
  readPublicKey,
} from "./keys.js";
export { checkSignature, type Signature, type SignatureVerdict, signImage } from "./signature.js";
export { uploadSignatures } from "./upload.js";
