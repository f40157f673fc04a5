import { valkey } from "../../../src/engines/valkey/engine.ts"
import type { Suite } from "../Suite.ts"

export const valkeySuite: Suite = { kind: valkey, folders: ["valkey", "redis"], edits: {} }
