/** The key that seals a cluster. */
import { createHash } from "node:crypto"

/** The 32 bytes that follow from a secret of any length. */
export const secretKey = (secret: string): Buffer =>
  createHash("sha256").update("coterie runShards ").update(secret).digest()
