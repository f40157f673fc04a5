import { valkeyKind } from "../../../src/engines/valkey/engine.ts"
import type { Suite } from "../Suite.ts"

export const valkeySuite: Suite = { kind: valkeyKind(), folders: ["valkey", "redis"], edits: {} }
